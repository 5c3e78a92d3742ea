import { connectivityState, credentials, type Client as Channel } from "@grpc/grpc-js";
import { channelCredentials, type ClientTls, type ClientTlsFiles } from "./client-tls.ts";
import { grpcTarget, hostOf, isEncrypted, isPlaintextUrl, sniName } from "./grpc-target.ts";
import { redialingClient } from "./redialing-channel.ts";

export type { ClientTls } from "./client-tls.ts";

/**
 * Settings for the pings that detect a dead connection while calls are in progress. `timeMs` is the interval between
 * pings. By default, etcd accepts at most one ping every 5 seconds.
 */
export interface Keepalive {
  readonly timeMs: number;
  /** How long to wait for the response to a ping before the connection counts as dead. */
  readonly timeoutMs: number;
}

const DEFAULT_KEEPALIVE: Keepalive = { timeMs: 10_000, timeoutMs: 5000 };

export interface EndpointsOptions {
  /**
   * Endpoints as `host:port` or as URLs. The scheme of a URL decides whether TLS is used. An endpoint without a scheme
   * uses TLS if `tls` is set.
   */
  readonly endpoints: readonly string[];
  readonly tls?: ClientTls | ClientTlsFiles | undefined;
  readonly allowsPlaintext?: boolean | undefined;
  readonly keepalive?: Keepalive | undefined;
  readonly ignoresProxy?: boolean | undefined;
}

/** Message sizes are unlimited, because a range response can have any size and the server limits requests itself. */
const CHANNEL_OPTIONS = {
  "grpc.max_receive_message_length": -1,
  "grpc.max_send_message_length": -1,
  "grpc.enable_channelz": 0,
  // This client does its own failover, so an unreachable endpoint must fail fast and be dialed again soon.
  "grpc.initial_reconnect_backoff_ms": 100,
  "grpc.max_reconnect_backoff_ms": 1000,
};

const LOOPBACK = /^(?:localhost|127\.[\d.]+|::1)$/i;

/** The gRPC channels to all endpoints of a client, one of which is in use. */
export class Endpoints {
  readonly #channels: readonly Channel[];
  #current = 0;

  constructor({
    endpoints,
    tls,
    allowsPlaintext = false,
    keepalive = DEFAULT_KEEPALIVE,
    ignoresProxy = false,
  }: EndpointsOptions) {
    if (endpoints.length === 0) throw new TypeError("a client needs at least one endpoint");
    const plaintext = tls && !allowsPlaintext ? endpoints.find(isPlaintextUrl) : undefined;
    if (plaintext !== undefined)
      throw new TypeError(
        `the endpoint ${plaintext} is plaintext, but tls is set: use https:// or unixs://, or leave tls out`,
      );
    const commonOptions = {
      ...CHANNEL_OPTIONS,
      "grpc.keepalive_time_ms": keepalive.timeMs,
      "grpc.keepalive_timeout_ms": keepalive.timeoutMs,
    };
    this.#channels = endpoints.map((endpoint) => {
      const target = grpcTarget(endpoint);
      // grpc-js would send even loopback connections through $https_proxy. Go clients never do.
      const channelOptions =
        ignoresProxy || LOOPBACK.test(hostOf(target))
          ? { ...commonOptions, "grpc.enable_http_proxy": 0 }
          : commonOptions;
      if (!isEncrypted(endpoint, tls)) return redialingClient(target, credentials.createInsecure(), channelOptions);
      const name = tls?.serverName ?? hostOf(target);
      const options = { ...channelOptions, "grpc.ssl_target_name_override": sniName(name) };
      return redialingClient(target, channelCredentials(tls ?? {}, name), options);
    });
  }

  get count(): number {
    return this.#channels.length;
  }

  get current(): Channel {
    return this.#channels[this.#current] as Channel;
  }

  /**
   * Waits until the channel has connected or failed to connect. Resolves with false on a timeout. Without this limit,
   * an unresponsive address would use up the deadline of the whole call.
   */
  static async waitForDialResult(channel: Channel, timeoutMs: number): Promise<boolean> {
    const deadline = Date.now() + timeoutMs;
    for (;;) {
      const state = channel.getChannel().getConnectivityState(true);
      if (state !== connectivityState.IDLE && state !== connectivityState.CONNECTING) return true;
      const hasChanged = await new Promise<boolean>((resolve) => {
        channel.getChannel().watchConnectivityState(state, deadline, (error) => resolve(error === undefined));
      });
      if (!hasChanged) return false;
    }
  }

  /** Checks whether the current endpoint is connected. Waits up to `timeoutMs` for a connection attempt to finish. */
  async isConnected(timeoutMs: number): Promise<boolean> {
    const channel = this.current;
    await Endpoints.waitForDialResult(channel, timeoutMs);
    return channel.getChannel().getConnectivityState(true) === connectivityState.READY;
  }

  /** Switches to the next endpoint, unless another call that failed on the same channel has already switched. */
  failOver(failed: Channel): void {
    if (failed === this.current) this.#current = (this.#current + 1) % this.#channels.length;
  }

  close(): void {
    for (const channel of this.#channels) channel.close();
  }
}
