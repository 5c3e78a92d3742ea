import { readFileSync } from "node:fs";
import {
  create,
  fromBinary,
  toBinary,
  type DescMessage,
  type DescMethodServerStreaming,
  type DescMethodUnary,
  type MessageInitShape,
  type MessageShape,
} from "@bufbuild/protobuf";
import { Client, credentials, Metadata, type ChannelCredentials, type ServiceError } from "@grpc/grpc-js";
import {
  Auth,
  Cluster,
  KV,
  Maintenance,
  type HashKVResponse,
  type MemberListResponse,
  type PutResponse,
  type RangeResponse,
  type StatusResponse,
} from "#/server/lib/proto/gen/rpc_pb.js";

const encoder = new TextEncoder();

/** Encodes a string as bytes, for use as a key or a value. */
export function bytes(text: string): Uint8Array {
  return encoder.encode(text);
}

/** Returns etcd's error message for a failed call, without the status code prefix. */
export function details(error: unknown): string {
  return (error as Partial<ServiceError>).details ?? String(error);
}

/** The CA that signed the servers' certificates, and the certificate that the client presents to them. */
export interface ClientTls {
  readonly caFile: string;
  readonly certFile: string;
  readonly keyFile: string;
}

/**
 * A client for one endpoint. It never retries, because a harness must see every failure. It reconnects quickly, so that
 * it uses a member again as soon as the member is back.
 */
export class EtcdClient {
  readonly url: string;
  readonly #client: Client;
  #credentials: Readonly<Record<string, string>> = {};

  /**
   * Without `tls`, the client does not verify an https server's certificate, because that certificate is self-signed.
   */
  constructor(url: string, tls?: ClientTls) {
    this.url = url;
    const { host, protocol } = new URL(url);
    this.#client = new Client(host, channelCredentials(protocol, tls), {
      "grpc.initial_reconnect_backoff_ms": 50,
      "grpc.min_reconnect_backoff_ms": 50,
      "grpc.max_reconnect_backoff_ms": 100,
      "grpc.use_local_subchannel_pool": 1,
      "grpc.max_receive_message_length": -1,
      // Node rejects an IP address as a TLS server name.
      ...(protocol === "https:" && { "grpc.ssl_target_name_override": "localhost" }),
    });
  }

  /** Makes a unary call. A request that is given as bytes is sent unchanged. */
  call<I extends DescMessage, O extends DescMessage>(
    method: DescMethodUnary<I, O>,
    request: MessageInitShape<I> | Uint8Array,
    timeoutMs = 5000,
    headers: Readonly<Record<string, string>> = {},
  ): Promise<MessageShape<O>> {
    return new Promise((resolve, reject) => {
      this.#client.makeUnaryRequest<Uint8Array, MessageShape<O>>(
        `/${method.parent.typeName}/${method.name}`,
        (message) => Buffer.from(message),
        (buffer) => fromBinary(method.output, buffer),
        request instanceof Uint8Array ? request : toBinary(method.input, create(method.input, request)),
        metadataOf({ ...this.#credentials, ...headers }),
        { deadline: Date.now() + timeoutMs },
        (error, response) => {
          if (response === undefined) reject(error ?? new Error("no response"));
          else resolve(response);
        },
      );
    });
  }

  /** Makes a server-streaming call and yields its messages one by one. */
  async *stream<I extends DescMessage, O extends DescMessage>(
    method: DescMethodServerStreaming<I, O>,
    request: MessageInitShape<I>,
    headers: Readonly<Record<string, string>> = {},
  ): AsyncGenerator<MessageShape<O>> {
    const stream = this.#client.makeServerStreamRequest<MessageShape<I>, MessageShape<O>>(
      `/${method.parent.typeName}/${method.name}`,
      (message) => Buffer.from(toBinary(method.input, message)),
      (buffer) => fromBinary(method.output, buffer),
      create(method.input, request),
      metadataOf({ ...this.#credentials, ...headers }),
    );
    try {
      yield* stream as AsyncIterable<MessageShape<O>>;
    } finally {
      stream.cancel();
    }
  }

  /** Logs in, and sends the token with all later calls. */
  async logIn(name: string, password: string): Promise<void> {
    const { token } = await this.call(Auth.method.authenticate, { name, password });
    this.#credentials = { token };
  }

  logOut(): void {
    this.#credentials = {};
  }

  put(key: string, value: string, timeoutMs?: number): Promise<PutResponse> {
    return this.call(KV.method.put, { key: bytes(key), value: bytes(value) }, timeoutMs);
  }

  range(request: MessageInitShape<typeof KV.method.range.input>, timeoutMs?: number): Promise<RangeResponse> {
    return this.call(KV.method.range, request, timeoutMs);
  }

  status(timeoutMs?: number): Promise<StatusResponse> {
    return this.call(Maintenance.method.status, {}, timeoutMs);
  }

  hashKv(revision: bigint, timeoutMs?: number): Promise<HashKVResponse> {
    return this.call(Maintenance.method.hashKV, { revision }, timeoutMs);
  }

  members(timeoutMs?: number): Promise<MemberListResponse> {
    return this.call(Cluster.method.memberList, { linearizable: false }, timeoutMs);
  }

  close(): void {
    this.#client.close();
  }
}

function metadataOf(headers: Readonly<Record<string, string>>): Metadata {
  const metadata = new Metadata();
  for (const [name, value] of Object.entries(headers)) metadata.set(name, value);
  return metadata;
}

function channelCredentials(protocol: string, tls: ClientTls | undefined): ChannelCredentials {
  if (protocol !== "https:") return credentials.createInsecure();
  if (!tls) return credentials.createSsl(undefined, undefined, undefined, { rejectUnauthorized: false });
  return credentials.createSsl(readFileSync(tls.caFile), readFileSync(tls.keyFile), readFileSync(tls.certFile));
}
