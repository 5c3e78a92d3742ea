import { WorkloadIdentityCredential, type TokenCredential, type TokenCredentialOptions } from "@azure/identity";
import { azureAgent, type AzureNetwork } from "./azure-agent.ts";
import { JobError } from "../../job/job-error.ts";
import { failedRequest, type Diagnosis } from "../store-diagnosis.ts";

/** The environment variables that the Microsoft Entra Workload ID webhook sets in a pod. */
const REQUIRED_VARIABLES = ["AZURE_CLIENT_ID", "AZURE_TENANT_ID", "AZURE_FEDERATED_TOKEN_FILE"] as const;

const REFUSED: Diagnosis = {
  fault: "AccessDenied",
  advice:
    "check the client ID in the annotation of the store's ServiceAccount, and that identity's federated credential",
};
const UNREACHABLE: Diagnosis = {
  fault: "Unavailable",
  advice: "if this persists, check that the Job can reach Microsoft Entra ID",
};

/**
 * Fails a request whose status the SDK would retry. An overloaded Entra ID also sends an AADSTS code, and the SDK's error
 * lacks the status that tells it from a rejection.
 */
const FAIL_IF_TRANSIENT: NonNullable<TokenCredentialOptions["additionalPolicies"]>[number] = {
  position: "perCall",
  policy: {
    name: "failIfTransient",
    sendRequest: async (request, next) => {
      const response = await next(request);
      if (response.status >= 500 || [408, 429].includes(response.status))
        throw new Error(`status ${String(response.status)}`);
      return response;
    },
  },
};

/**
 * Creates a credential that exchanges the token of the pod's ServiceAccount for access tokens. It throws a StoreError
 * if the exchange fails.
 */
export function azureIdentity(network: AzureNetwork): TokenCredential {
  const missing = REQUIRED_VARIABLES.filter((name) => !process.env[name]);
  if (missing.length > 0) {
    throw new JobError(
      "StoreRefused",
      `the Job has no Azure identity (${missing.join(", ")} not set); enable workload identity on the Kubernetes cluster, and annotate the store's ServiceAccount with azure.workload.identity/client-id`,
    );
  }
  const credential = new WorkloadIdentityCredential({
    agent: azureAgent("https:", network),
    retryOptions: { maxRetries: 0 },
    additionalPolicies: [FAIL_IF_TRANSIENT],
    // Discovery is unnecessary, because the webhook sets the Entra authority host. The public cloud's discovery service
    // is also unreachable from other clouds.
    disableInstanceDiscovery: true,
  });
  return {
    getToken: (scopes, options) =>
      credential.getToken(scopes, options).catch((error: unknown) => {
        const message = error instanceof Error ? error.message : String(error);
        // Entra ID includes an AADSTS code in every rejection. The rest of its message holds IDs that differ at every
        // attempt.
        const entraError = /AADSTS\d+: .*?(?= Trace ID:|\r|\n|$)/.exec(message)?.[0];
        const request = { description: "Microsoft Entra ID", operation: "requesting an access token" };
        throw failedRequest(request, entraError ?? message, entraError === undefined ? UNREACHABLE : REFUSED, error);
      }),
  };
}
