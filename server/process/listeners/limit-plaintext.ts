import { ACCEPTS_TLS_HEADER } from "../../consensus/transport/dial-schemes.ts";
import type { PeerHandler } from "../../consensus/transport/peer-http.ts";
import { isOperatorPath } from "../operator-endpoints/member-endpoints.ts";

/** A member without TLS reads these before it joins. The client port gives the same to a caller without a user. */
const PUBLIC_PATHS: ReadonlySet<string> = new Set(["/members", "/version"]);

/**
 * Guards a peer port that accepts both TLS and plaintext. Plaintext has no certificate, so it is served only while a
 * member needs it. The operator never does, because it calls such a port with TLS.
 */
export function limitPlaintext(handler: PeerHandler, hasPlaintextPeer: () => boolean): PeerHandler {
  return async (request, response) => {
    if ("encrypted" in request.socket) return handler(request, response);
    const [path = ""] = (request.url ?? "").split("?");
    // A closed connection, unlike a status, makes a peer try TLS again.
    if (!PUBLIC_PATHS.has(path) && (isOperatorPath(path) || !hasPlaintextPeer())) return void request.socket.destroy();
    response.setHeader(ACCEPTS_TLS_HEADER, "true");
    return handler(request, response);
  };
}
