import { fromWebToken } from "@aws-sdk/credential-provider-web-identity";
import type { Disk } from "../../../../server/lib/ports/disk.ts";
import { JobError } from "../../job/job-error.ts";
import { readMountedText } from "../../mounts/mounted-text.ts";
import { storeAgents, type StoreNetwork } from "../store-agents.ts";

/** The timeout for STS requests. An STS server responds from memory, so a server that takes this long is unhealthy. */
const TIMEOUT_MS = 10_000;

/** The settings for exchanging a token for credentials. */
export interface TokenExchange extends StoreNetwork {
  /** The URL of a server that supports AssumeRoleWithWebIdentity, such as MinIO's. */
  readonly stsEndpoint: string;
  /** The file with the token. The kubelet renews its content. */
  readonly tokenFile: string;
  readonly timeoutMs?: number;
}

type Credentials = ReturnType<typeof fromWebToken>;

/**
 * Returns a provider of temporary credentials, which an STS server issues for the token of the pod's ServiceAccount.
 * The SDK requests new credentials before they expire. The STS request is not retried here, because the store request
 * is retried with logging, and each retry requests credentials again.
 */
export function tokenCredentials(disk: Disk, exchange: TokenExchange): Credentials {
  const { stsEndpoint, tokenFile, timeoutMs = TIMEOUT_MS } = exchange;
  return async (properties) => {
    const webIdentityToken = await readMountedText(disk, tokenFile);
    if (webIdentityToken === undefined) throw new JobError("InvalidArguments", `no token found at ${tokenFile}`);
    // MinIO uses only the token, and rejects an unknown role.
    const withoutRole = { roleArn: undefined as unknown as string };
    const agents = storeAgents(exchange);
    const requestHandler = {
      connectionTimeout: timeoutMs,
      socketTimeout: timeoutMs,
      ...agents,
    };
    const clientConfig = { endpoint: stsEndpoint, maxAttempts: 1, requestHandler };
    const requestCredentials = fromWebToken({
      ...withoutRole,
      webIdentityToken,
      clientConfig,
      clientPlugins: [stripTrailingSlashPlugin],
    });
    try {
      return await requestCredentials(properties);
    } catch (error) {
      // Name the STS server, or the error would seem to come from the store. The error's other fields are kept, because
      // they determine how it is handled.
      if (error instanceof Error) error.message = `${stsEndpoint} returned no credentials: ${error.message}`;
      throw error;
    } finally {
      // Closing the store would not close these connections.
      for (const agent of Object.values(agents)) agent.destroy();
    }
  };
}

/** Removes the trailing slash that the SDK appends to the endpoint's path. MinIO's operator does not accept it. */
const stripTrailingSlashPlugin: NonNullable<Parameters<typeof fromWebToken>[0]["clientPlugins"]>[number] = {
  applyToStack: (stack) => {
    stack.add(
      (next) => (args) => {
        const request = args.request as { path: string };
        request.path = request.path.replace(/(?<=.)\/$/, "");
        return next(args);
      },
      { step: "build", name: "exactPath" },
    );
  },
};
