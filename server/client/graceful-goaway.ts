import { subscribe } from "node:diagnostics_channel";
import type { ClientHttp2Stream, Http2Session, OutgoingHttpHeaders } from "node:http2";
import type { ChannelOptions } from "@grpc/grpc-js";

/** The start of the user agent, which tells this client's connections from the others in the process. */
const USER_AGENT = "kvorum-client";

type PingCallback = (error: Error | null, durationMs: number, payload: Buffer) => void;

const patchedSessions = new WeakSet<Http2Session>();
let isSubscribed = false;

/**
 * Returns the channel options with which open calls finish after a GOAWAY.
 *
 * Node fails every ping on a session that has received a GOAWAY, and grpc-js takes that for a dead connection and drops
 * its calls. Such a session therefore sends an empty SETTINGS frame instead. The server acknowledges that too, so a
 * dead connection is still detected. grpc-js does not expose its sessions, but Node 22.17 and newer announce each stream.
 */
export function withGracefulGoaway(options: ChannelOptions): ChannelOptions {
  if (!isSubscribed) subscribe("http2.client.stream.created", onStreamCreated);
  isSubscribed = true;
  return { ...options, "grpc.primary_user_agent": USER_AGENT };
}

function onStreamCreated(message: unknown): void {
  const { stream, headers } = message as { readonly stream: ClientHttp2Stream; readonly headers: OutgoingHttpHeaders };
  const { session } = stream;
  if (!session || patchedSessions.has(session) || !String(headers["user-agent"]).startsWith(USER_AGENT)) return;
  patchedSessions.add(session);
  const sendPing = session.ping.bind(session);
  const ping = (onResponse: PingCallback): boolean => {
    if (!session.closed) return sendPing(onResponse);
    session.settings({}, (error, _settings, durationMs) => onResponse(error, durationMs, Buffer.alloc(0)));
    return true;
  };
  Object.assign(session, { ping });
}
