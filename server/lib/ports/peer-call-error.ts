/**
 * A call to a peer produced no usable response, because of a connection failure, a timeout, an unexpected HTTP status
 * or a malformed body. The message names the URL. A later retry, or another URL of the peer, may succeed.
 */
export class PeerCallError extends Error {
  override readonly name = "PeerCallError";
}
