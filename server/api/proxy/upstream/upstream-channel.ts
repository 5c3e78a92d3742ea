import { checkServerIdentity } from "node:tls";
import {
  connectivityState,
  credentials,
  type ChannelCredentials,
  type ChannelOptions,
  type Client as GrpcClient,
} from "@grpc/grpc-js";
import { grpcTarget, hostOf, isEncrypted, sniName } from "../../../client/grpc-target.ts";
import { redialingClient } from "../../../client/redialing-channel.ts";
import { RenewableCredentials } from "./renewable-credentials.ts";

/** The trusted CAs, the client certificate and its key, in PEM format. */
export interface UpstreamPems {
  readonly ca?: string;
  readonly cert?: string;
  readonly key?: string;
}

/** The TLS settings for connections to the cluster. */
export interface UpstreamTls {
  /** Returns the certificates for a new connection, so that renewed ones take effect without a restart. */
  readonly pems: () => UpstreamPems;
  /** Whether any server certificate is accepted (--insecure-skip-tls-verify). */
  readonly isUnverified?: boolean;
}

/** The settings for connections to the cluster. */
export interface ChannelSettings {
  readonly tls: UpstreamTls | undefined;
  readonly maxSendBytes?: number;
  readonly maxReceiveBytes?: number;
  /** The interval between keepalive pings. Pings are disabled if this is 0 or unset. */
  readonly keepaliveTimeMs?: number;
  readonly keepaliveTimeoutMs?: number;
  readonly pingsWithoutCalls?: boolean;
}

/** The connection to one endpoint of the cluster. */
export class UpstreamChannel {
  readonly endpoint: string;
  readonly grpc: GrpcClient;

  /**
   * `endpoint` is `host:port` or a URL. A URL's scheme determines whether TLS is used. Without a scheme, TLS is used if
   * `settings.tls` is set.
   */
  constructor(endpoint: string, settings: ChannelSettings) {
    this.endpoint = endpoint;
    const target = grpcTarget(endpoint);
    const options = channelOptions(settings);
    if (!isEncrypted(endpoint, settings.tls)) {
      const plaintext = new RenewableCredentials(() => credentials.createInsecure(), { isSecure: false });
      this.grpc = redialingClient(target, plaintext, options);
      return;
    }
    const name = hostOf(target);
    this.grpc = redialingClient(target, tlsCredentials(settings.tls ?? { pems: () => ({}) }, name), {
      ...options,
      "grpc.ssl_target_name_override": sniName(name),
    });
  }

  /** Whether the channel is connected. Reading this makes an idle channel start to connect. */
  get isReady(): boolean {
    return this.#state() === connectivityState.READY;
  }

  /** Whether the last connection attempt failed. */
  get isUnreachable(): boolean {
    return this.#state() === connectivityState.TRANSIENT_FAILURE;
  }

  close(): void {
    this.grpc.close();
  }

  #state(): connectivityState {
    return this.grpc.getChannel().getConnectivityState(true);
  }
}

function channelOptions(settings: ChannelSettings): ChannelOptions {
  const { maxSendBytes = -1, maxReceiveBytes = -1, keepaliveTimeMs = 0, keepaliveTimeoutMs = 0 } = settings;
  return {
    "grpc.max_receive_message_length": maxReceiveBytes,
    "grpc.max_send_message_length": maxSendBytes,
    "grpc.enable_channelz": 0,
    // Reconnect quickly, because calls fail as unavailable until the connection is back.
    "grpc.initial_reconnect_backoff_ms": 100,
    "grpc.max_reconnect_backoff_ms": 1000,
    "grpc-node.max_session_memory": Number.MAX_SAFE_INTEGER,
    ...(keepaliveTimeMs > 0 && { "grpc.keepalive_time_ms": keepaliveTimeMs }),
    ...(keepaliveTimeoutMs > 0 && { "grpc.keepalive_timeout_ms": keepaliveTimeoutMs }),
    ...(settings.pingsWithoutCalls && { "grpc.keepalive_permit_without_calls": 1 }),
  };
}

/**
 * Creates credentials that verify the certificate against `name`, which may be an IP address. By default, grpc-js would
 * verify it against the SNI name.
 */
function tlsCredentials({ pems, isUnverified = false }: UpstreamTls, name: string): ChannelCredentials {
  const verification = {
    rejectUnauthorized: !isUnverified,
    checkServerIdentity: (_serverName: string, certificate: Parameters<typeof checkServerIdentity>[1]) =>
      isUnverified ? undefined : checkServerIdentity(name, certificate),
  };
  const create = (): ChannelCredentials => {
    const { ca, cert, key } = pems();
    return credentials.createSsl(toBuffer(ca), toBuffer(key), toBuffer(cert), verification);
  };
  return new RenewableCredentials(create, { isSecure: true });
}

function toBuffer(pem: string | undefined): Buffer | null {
  return pem === undefined ? null : Buffer.from(pem);
}
