import { Client, RpcError, type ClientOptions } from "../../server/client/client.ts";

const TIMEOUT_MS = 10_000;
const ANY_KEY = Uint8Array.of(0);
/** What etcd answers to a wrong password, to a missing login, and to a user without the role root. */
const LOGIN_REFUSAL = /authentication failed|requires a login|user name is empty|permission denied|invalid auth token/;

/** What Node reports for a server certificate from an unknown CA, and for one with other names. */
const CERTIFICATE_REFUSAL =
  /self.signed certificate|unable to (verify the first|get local issuer) certificate|certificate's altnames/;

/** The certificate and the password with which a client calls a cluster. */
export type Credentials = Pick<ClientOptions, "tls" | "user">;

/** Whether a message of etcd says that the credentials are not good enough. */
export function isLoginRefusal(message: string): boolean {
  return LOGIN_REFUSAL.test(message);
}

/** Whether a message says that the client could not verify the etcd's certificate. */
export function isCertificateRefusal(message: string): boolean {
  return CERTIFICATE_REFUSAL.test(message);
}

/** A cluster's current revision, from a linearizable read. Undefined if it cannot be read. */
export async function currentRevision(
  endpoints: readonly string[],
  credentials: Credentials,
): Promise<number | undefined> {
  const client = new Client({ endpoints, ...credentials });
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
