/** The codes of TLS errors, other than those that begin with ERR_TLS, ERR_SSL or CERT. */
const TLS_CODES: ReadonlySet<string> = new Set([
  "EPROTO",
  "DEPTH_ZERO_SELF_SIGNED_CERT",
  "SELF_SIGNED_CERT_IN_CHAIN",
  "UNABLE_TO_GET_ISSUER_CERT",
  "UNABLE_TO_GET_ISSUER_CERT_LOCALLY",
  "UNABLE_TO_VERIFY_LEAF_SIGNATURE",
]);

/**
 * Describes why a request to a URL got no response, for the message of a condition. The text stays the same as long as
 * the cause does.
 */
export function connectionErrorMessage(url: string, error: unknown): string {
  const { host } = new URL(url);
  const { code = "", message }: NodeJS.ErrnoException = error instanceof Error ? error : new Error(String(error));
  if (TLS_CODES.has(code) || /^(ERR_(TLS|SSL)|CERT)_/.test(code)) return `TLS connection to ${host} failed: ${message}`;
  if (code.startsWith("HPE_")) return `${host} did not respond with plain HTTP: it may require TLS`;
  switch (code) {
    case "ECONNREFUSED":
      return `${host} refused the connection`;
    case "EHOSTUNREACH":
    case "ENETUNREACH":
      return `no route to ${host}`;
    case "ECONNRESET":
    case "EPIPE":
      return `${host} reset the connection: check for a network policy or a service mesh that blocks it`;
    case "ETIMEDOUT":
      return `${host} timed out: its node may be down, or a network policy may block it`;
    default:
      return `${host}: ${message}`;
  }
}
