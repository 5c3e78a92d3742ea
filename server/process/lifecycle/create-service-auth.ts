import type { ServiceAuth } from "../../api/services/services.ts";
import type { Config } from "../config/config.ts";
import { nodeClock } from "../../lib/system/node-clock.ts";
import { WorkerPasswordHasher } from "../../security/credentials/password-hasher.ts";
import type { Logger } from "../../lib/ports/logger.ts";

/**
 * Creates the authentication components from the configuration. Rejects with a TokenKeyError if a JWT key file is
 * unusable.
 */
export async function createServiceAuth(config: Config, logger: Logger): Promise<ServiceAuth> {
  return {
    hasher: new WorkerPasswordHasher(config.bcryptCost),
    tokens: await createTokenProvider(config, logger),
    trustsCertificates: config.clientTls.clientCertAuth,
  };
}

async function createTokenProvider({ authToken }: Config, logger: Logger): Promise<ServiceAuth["tokens"]> {
  switch (authToken.kind) {
    case "none":
      return { kind: "none" };
    case "simple":
      logger.warn("simple token is not cryptographically signed");
      return { kind: "simple" };
    case "jwt": {
      // Imported lazily, so that the JWT library is loaded only if it is needed.
      const { JwtSigner } = await import("../../security/credentials/token-signer.ts");
      return { kind: "signed", signer: await JwtSigner.open(authToken, nodeClock) };
    }
  }
}
