import type { ClientTls } from "../../server/client/client-tls.ts";
import { connectionErrorMessage } from "./connection-error-message.ts";
import type { PeerRequest } from "./peer-request.ts";

const TIMEOUT_MS = 4000;

/** The result of a request that tests a port's TLS. */
export type TlsProbe = {
  /** The server's certificates in DER, leaf first. TLS 1.2 reveals none to a client that it refuses. */
  readonly chain: readonly Uint8Array[];
} & ({ readonly kind: "Accepted" | "Refused" } | { readonly kind: "Unreachable"; readonly message: string });

/**
 * Finds out which certificates a member's port presents, and whether it accepts a client certificate. It sends a
 * request, because a TLS 1.3 server refuses a client only after the client has finished its handshake. It does not
 * verify the server, and sends nothing secret.
 */
export async function probeTls(sendRequest: PeerRequest, url: string, tls: ClientTls): Promise<TlsProbe> {
  let chain: readonly Uint8Array[] = [];
  const inspectServer = (certificates: readonly Uint8Array[]): void => {
    chain = certificates;
  };
  try {
    await sendRequest(`${url}/version`, { timeoutMs: TIMEOUT_MS, tls, inspectServer });
    return { kind: "Accepted", chain };
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    const isRefused = (chain.length > 0 && code !== "ETIMEDOUT") || message.includes(" alert ");
    return isRefused
      ? { kind: "Refused", chain }
      : { kind: "Unreachable", chain: [], message: connectionErrorMessage(url, error) };
  }
}
