import {
  Channel,
  Client,
  connectivityState,
  type ChannelCredentials,
  type ChannelInterface,
  type ChannelOptions,
} from "@grpc/grpc-js";
import { after } from "../lib/timers/after.ts";
import { patchSessions } from "./patch-sessions.ts";

/** How long a channel may try to connect before it starts again on a new connection. */
const MAX_CONNECT_MS = 10_000;
/** HTTP/2's default of 64 KiB would make a large response wait for a round trip after each such part. */
const WINDOW_BYTES = 1024 * 1024;

/**
 * Creates a gRPC client that abandons a connection attempt after `maxConnectMs`. grpc-js has no such limit. If a Service
 * or a load balancer routes the attempt to a dead node, it would hang for minutes, although a new one would succeed.
 */
export function redialingClient(
  target: string,
  credentials: ChannelCredentials,
  options: ChannelOptions,
  maxConnectMs = MAX_CONNECT_MS,
): Client {
  // The shared pool would give the hanging connection to the next channel.
  const channelOptions = {
    ...options,
    "grpc-node.flow_control_window": WINDOW_BYTES,
    "grpc.primary_user_agent": patchSessions(),
    "grpc.use_local_subchannel_pool": 1,
  };
  const open = (): Channel => new Channel(target, credentials, channelOptions);
  return new Client(target, credentials, { channelOverride: new RedialingChannel(open, maxConnectMs) });
}

/** Delegates to a channel, and replaces it if it does not connect in time. Its waiting calls fail as unavailable. */
class RedialingChannel implements ChannelInterface {
  readonly #open: () => Channel;
  readonly #maxConnectMs: number;
  #channel: Channel;

  constructor(open: () => Channel, maxConnectMs: number) {
    this.#open = open;
    this.#maxConnectMs = maxConnectMs;
    this.#channel = open();
    this.#supervise(Infinity);
  }

  readonly close: Channel["close"] = () => this.#channel.close();
  readonly getTarget: Channel["getTarget"] = () => this.#channel.getTarget();
  readonly getChannelzRef: Channel["getChannelzRef"] = () => this.#channel.getChannelzRef();
  readonly createCall: Channel["createCall"] = (...args) => this.#channel.createCall(...args);
  readonly getConnectivityState: Channel["getConnectivityState"] = (tryToConnect) =>
    this.#channel.getConnectivityState(tryToConnect);
  readonly watchConnectivityState: Channel["watchConnectivityState"] = (...args) =>
    this.#channel.watchConnectivityState(...args);

  /** Follows the channel's state. After a failed attempt, the state stays TRANSIENT_FAILURE while the next one hangs. */
  #supervise(previousDeadline: number): void {
    const state = this.#channel.getConnectivityState(false);
    if (state === connectivityState.SHUTDOWN) return;
    const isDialing = state === connectivityState.CONNECTING || state === connectivityState.TRANSIENT_FAILURE;
    const deadline = isDialing ? Math.min(previousDeadline, Date.now() + this.#maxConnectMs) : Infinity;
    const timer = isDialing ? after(deadline - Date.now(), () => this.#replace(), { keepsAlive: false }) : undefined;
    const channel = this.#channel;
    channel.watchConnectivityState(state, Infinity, () => {
      timer?.cancel();
      if (channel === this.#channel) this.#supervise(deadline);
    });
  }

  #replace(): void {
    const abandoned = this.#channel;
    this.#channel = this.#open();
    this.#supervise(Infinity);
    abandoned.close();
  }
}
