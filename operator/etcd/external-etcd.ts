import { RpcError, type ClientOptions } from "../../server/client/client.ts";
import { maintenanceClient } from "./maintenance-client.ts";

const TIMEOUT_MS = 10_000;
const ANY_KEY = Uint8Array.of(0);
/** Matches the errors for a wrong password, missing credentials, an invalid token, and a user without the role root. */
const LOGIN_REFUSAL = /authentication failed|user name is empty|permission denied|invalid auth token/;

/** Matches Node's errors for a server certificate from an unknown CA, and for one with the wrong names. */
const CERTIFICATE_REFUSAL =
  /self.signed certificate|unable to (verify the first|get local issuer) certificate|certificate's altnames/;

/** The certificate and the password with which a client calls a cluster. */
export type Credentials = Pick<ClientOptions, "tls" | "user">;

/** Checks whether an etcd error message means that the credentials are invalid or insufficient. */
export function isLoginRefusal(message: string): boolean {
  return LOGIN_REFUSAL.test(message);
}

/** Checks whether an error message means that the client could not verify the etcd's certificate. */
export function isCertificateRefusal(message: string): boolean {
  return CERTIFICATE_REFUSAL.test(message);
}

/** Returns a cluster's current revision from a linearizable read, or undefined if the read fails. */
export async function currentRevision(
  endpoints: readonly string[],
  credentials: Credentials,
): Promise<number | undefined> {
  const client = maintenanceClient({ endpoints, ...credentials });
  try {
    const { header } = await client.kv.range({ key: ANY_KEY, countOnly: true }, { timeoutMs: TIMEOUT_MS });
    return header && Number(header.revision);
  } catch (error) {
    if (!(error instanceof RpcError)) throw error;
    return undefined;
  } finally {
    client.close();
  }
}
