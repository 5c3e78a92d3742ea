import { subscribe } from "node:diagnostics_channel";
import type { ClientHttp2Stream, Http2Session, OutgoingHttpHeaders } from "node:http2";

/** The start of the user agent, which tells the patched connections from the others in the process. */
const USER_AGENT = "kvorum-client";
/** The stream ID beyond which new calls use a new connection: three quarters of all IDs (grpc-go's MaxStreamID). */
const MAX_STREAM_ID = Math.floor(((2 ** 31 - 1) * 3) / 4);
const NO_ERROR = 0;

type PingCallback = (error: Error | null, durationMs: number, payload: Buffer) => void;

const patchedSessions = new WeakSet<Http2Session>();
const retiredSessions = new WeakSet<Http2Session>();
let isSubscribed = false;

/**
 * Makes the HTTP/2 sessions of grpc-js end gracefully: after a GOAWAY, and before their stream IDs run out. Returns the
 * primary user agent that a channel must have for that. grpc-js does not expose its sessions, but Node
 * announces each stream.
 */
export function patchSessions(): string {
  if (!isSubscribed) subscribe("http2.client.stream.created", onStreamCreated);
  isSubscribed = true;
  return USER_AGENT;
}

function onStreamCreated(message: unknown): void {
  const { stream, headers } = message as { readonly stream: ClientHttp2Stream; readonly headers: OutgoingHttpHeaders };
  const { session, id = 0 } = stream;
  if (!session) return;
  if (!patchedSessions.has(session)) {
    if (!String(headers["user-agent"]).startsWith(USER_AGENT)) return;
    patchedSessions.add(session);
    keepPingingAfterGoaway(session);
  }
  if (id > MAX_STREAM_ID && !retiredSessions.has(session)) retire(session);
}

/**
 * Node fails every ping on a session that has received a GOAWAY, and grpc-js takes that for a dead connection and drops
 * its calls. Such a session therefore sends an empty SETTINGS frame instead. The server acknowledges that too, so a
 * dead connection is still detected.
 */
function keepPingingAfterGoaway(session: Http2Session): void {
  const sendPing = session.ping.bind(session);
  const ping = (onResponse: PingCallback): boolean => {
    if (!session.closed) return sendPing(onResponse);
    session.settings({}, (error, _settings, durationMs) => onResponse(error, durationMs, Buffer.alloc(0)));
    return true;
  };
  Object.assign(session, { ping });
}

/**
 * grpc-js keeps using a session that has no IDs left, and every later call fails. After a GOAWAY event, it lets the open
 * calls finish and connects again. The event waits until grpc-js has registered the call that it is starting.
 */
function retire(session: Http2Session): void {
  retiredSessions.add(session);
  setImmediate(() => session.emit("goaway", NO_ERROR, 0));
}
