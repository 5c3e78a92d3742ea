import { fromWebToken } from "@aws-sdk/credential-provider-web-identity";
import type { Disk } from "../../../../server/ports/disk.ts";
import { JobError } from "../../job/job-error.ts";
import { readMountedText } from "../../mounts/mounted-text.ts";
import { storeAgents, type StoreNetwork } from "../store-agents.ts";

/** It answers out of its memory: one that says nothing for so long is not well. */
const TIMEOUT_MS = 10_000;

/** Who gives keys for a token. */
export interface TokenExchange extends StoreNetwork {
  /** URL of a server that knows AssumeRoleWithWebIdentity, such as MinIO's. */
  readonly stsEndpoint: string;
  /** Kubelet renews what is in it. */
  readonly tokenFile: string;
  readonly timeoutMs?: number;
}

type Credentials = ReturnType<typeof fromWebToken>;

/**
 * Keys for a while, which an STS server gives for the token of a pod's ServiceAccount. The SDK asks anew before they end.
 * Each request is made once: whoever makes a request to the store again asks for keys again, and says so in the log.
 */
export function tokenCredentials(disk: Disk, exchange: TokenExchange): Credentials {
  const { stsEndpoint, tokenFile, timeoutMs = TIMEOUT_MS } = exchange;
  const agents = storeAgents(exchange);
  return async (properties) => {
    const webIdentityToken = await readMountedText(disk, tokenFile);
    if (webIdentityToken === undefined) throw new JobError("InvalidArguments", `no token found at ${tokenFile}`);
    // MinIO goes by the token alone, and refuses a role that it does not know.
    const withoutRole = { roleArn: undefined as unknown as string };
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
      clientPlugins: [exactPath],
    });
    try {
      return await requestCredentials(properties);
    } catch (error) {
      // It would read as if the store had said it. What else the error has decides what comes next.
      if (error instanceof Error) error.message = `${stsEndpoint} returned no credentials: ${error.message}`;
      throw error;
    }
  };
}

/** The SDK puts a slash behind the path of an endpoint, which MinIO's operator does not know. */
const exactPath: NonNullable<Parameters<typeof fromWebToken>[0]["clientPlugins"]>[number] = {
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
