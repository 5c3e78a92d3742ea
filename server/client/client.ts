import type { DescMessage, DescMethod, MessageInitShape, MessageShape } from "@bufbuild/protobuf";
import type { GenService, GenServiceMethods } from "@bufbuild/protobuf/codegenv2";
import { unreachable } from "../lib/base/assert.ts";
import { Activity } from "../lib/proto/gen/kvorum_activity_pb.js";
import { Membership } from "../lib/proto/gen/kvorum_membership_pb.js";
import { Auth, Cluster, KV, Lease, Maintenance, Watch } from "../lib/proto/gen/rpc_pb.js";
import { Election } from "../lib/proto/gen/v3election_pb.js";
import { Lock } from "../lib/proto/gen/v3lock_pb.js";
import {
  callDuplexStream,
  callServerStream,
  callUnary,
  methodCodec,
  type CallOptions,
  type DuplexStream,
  type ResponseStream,
} from "./calls.ts";
import { faultStatus } from "../lib/rpc/fault-status.ts";
import { MAINTENANCE_MARK } from "../lib/rpc/maintenance-mark.ts";
import { Code, RpcError } from "../lib/rpc/status.ts";
import type { ClientTls, ClientTlsFiles } from "./client-tls.ts";
import { Endpoints, type Keepalive } from "./endpoints.ts";
import { Login, type CallMetadata, type UserLogin } from "./login.ts";
import { isTokenRejection } from "./transient-failure.ts";

/** The error type and status codes of failed calls, re-exported so that callers need only one import. */
export { Code, RpcError } from "../lib/rpc/status.ts";

/** The function type of one gRPC method: unary, server-streaming or bidirectional. */
type Call<M> = M extends {
  methodKind: infer K;
  input: infer I extends DescMessage;
  output: infer O extends DescMessage;
}
  ? K extends "unary"
    ? (request: MessageInitShape<I>, options?: CallOptions) => Promise<MessageShape<O>>
    : K extends "server_streaming"
      ? (request: MessageInitShape<I>, options?: CallOptions) => ResponseStream<MessageShape<O>>
      : (options?: CallOptions) => DuplexStream<MessageInitShape<I>, MessageShape<O>>
  : never;

/** The methods of a gRPC service, with their names in camel case. */
export type Calls<S> = S extends GenService<infer M> ? { readonly [K in keyof M]: Call<M[K]> } : never;

export interface ClientOptions {
  /**
   * The members to connect to, as `host:port` or as URLs. The client uses the first reachable endpoint until that one
   * fails, and then moves to the next.
   */
  readonly endpoints: readonly string[];
  readonly tls?: ClientTls | ClientTlsFiles;
  /** Accepts `http://` endpoints beside `tls`, for a cluster in which only some members have TLS. */
  readonly allowsPlaintext?: boolean;
  /** The user to authenticate as. Whenever the server rejects its token, the client reads it again and logs in. */
  readonly user?: UserLogin;
  /** The pings that detect dead connections. Defaults to one ping every 10 seconds, with a timeout of 5 seconds. */
  readonly keepalive?: Keepalive;
  /**
   * Marks all calls as maintenance, which exempts them from a Kvorum cluster's quotas and rate limits. While auth is
   * enabled, the mark counts only for users with the root role.
   */
  readonly isMaintenance?: boolean;
  /** Connects directly, even if the variable `grpc_proxy`, `https_proxy` or `http_proxy` names a proxy. */
  readonly ignoresProxy?: boolean;
}

/** How long `connect` waits for one endpoint before it tries the next one. */
const CONNECT_TIMEOUT_MS = 1000;
const AUTHENTICATE = "/etcdserverpb.Auth/Authenticate";

/**
 * A client for an etcd-compatible cluster. A failed call throws an `RpcError` with the server's code and message.
 *
 * If an endpoint is unavailable, a read is retried on the next one. A write is retried only if it cannot have taken
 * effect, so it is never applied twice.
 */
export class Client {
  readonly kv: Calls<typeof KV>;
  readonly watch: Calls<typeof Watch>;
  readonly lease: Calls<typeof Lease>;
  readonly cluster: Calls<typeof Cluster>;
  readonly maintenance: Calls<typeof Maintenance>;
  readonly auth: Calls<typeof Auth>;
  readonly lock: Calls<typeof Lock>;
  readonly election: Calls<typeof Election>;
  /** Kvorum's own membership service. etcd does not provide it. */
  readonly membership: Calls<typeof Membership>;
  /** Kvorum's own report of a member's waits and load, which `kvorum top` shows. */
  readonly activity: Calls<typeof Activity>;
  readonly #endpoints: Endpoints;
  readonly #login: Login;

  constructor({ user, isMaintenance = false, ...options }: ClientOptions) {
    this.#endpoints = new Endpoints(options);
    this.#login = new Login(user && (async () => (await this.auth.authenticate(user)).token));
    const metadata: CallMetadata = isMaintenance ? { [MAINTENANCE_MARK]: "true" } : {};
    const connection: Connection = { endpoints: this.#endpoints, login: this.#login, metadata };
    this.kv = serviceCalls(connection, KV);
    this.watch = serviceCalls(connection, Watch);
    this.lease = serviceCalls(connection, Lease);
    this.cluster = serviceCalls(connection, Cluster);
    this.maintenance = serviceCalls(connection, Maintenance);
    this.auth = serviceCalls(connection, Auth);
    this.lock = serviceCalls(connection, Lock);
    this.election = serviceCalls(connection, Election);
    this.membership = serviceCalls(connection, Membership);
    this.activity = serviceCalls(connection, Activity);
  }

  /**
   * Waits until an endpoint is connected, skipping those that are unreachable, and then logs in. Rejects with
   * `UNAVAILABLE` if no endpoint can be reached.
   *
   * You need this only before you open a stream directly on a client that has a `user`. A stream starts immediately
   * with the current token and does not wait for a login.
   */
  async connect(): Promise<void> {
    for (let attempts = 0; !(await this.#endpoints.isConnected(CONNECT_TIMEOUT_MS)); attempts++) {
      this.moveOn();
      if (attempts >= this.#endpoints.count) throw new RpcError(Code.UNAVAILABLE, "no endpoint can be reached");
    }
    await this.#login.ensureLoggedIn();
  }

  /**
   * Switches to the next endpoint. Call it if the current one is connected but unusable, for example because it has
   * stopped responding.
   */
  moveOn(): void {
    this.#endpoints.failOver(this.#endpoints.current);
  }

  /**
   * Discards the auth token, so that the next unary call or `connect` logs in again. Call it if a response on a stream
   * reports that the token was rejected.
   */
  forgetLogin(): void {
    this.#login.discardToken();
  }

  /** Closes all connections. Calls in progress fail. */
  close(): void {
    this.#endpoints.close();
  }
}

/** The endpoints, the login and the metadata that all calls share. */
interface Connection {
  readonly endpoints: Endpoints;
  readonly login: Login;
  readonly metadata: CallMetadata;
}

function serviceCalls<M extends GenServiceMethods>(
  connection: Connection,
  service: GenService<M>,
): Calls<GenService<M>> {
  const calls = service.methods.map((method) => [method.localName, makeCall(connection, method)] as const);
  return Object.fromEntries(calls) as Calls<GenService<M>>;
}

function makeCall({ endpoints, login, metadata }: Connection, method: DescMethod): unknown {
  const codec = methodCodec(method);
  const withToken = (options: CallOptions, token: CallMetadata): CallOptions => ({
    ...options,
    metadata: { ...metadata, ...token, ...options.metadata },
  });
  switch (method.methodKind) {
    case "unary":
      if (codec.path === AUTHENTICATE) {
        return (request: MessageInitShape<DescMessage>, options: CallOptions = {}) =>
          callUnary(endpoints, codec, request, options);
      }
      return (request: MessageInitShape<DescMessage>, options: CallOptions = {}) =>
        login.call((token) => callUnary(endpoints, codec, request, withToken(options, token)));
    case "server_streaming":
      return (request: MessageInitShape<DescMessage>, options: CallOptions = {}) =>
        withTokenInvalidation(login, callServerStream(endpoints, codec, request, withToken(options, login.metadata)));
    case "client_streaming":
    case "bidi_streaming":
      return (options: CallOptions = {}) =>
        withTokenInvalidation(login, callDuplexStream(endpoints, codec, withToken(options, login.metadata)));
    default:
      return unreachable(method as never);
  }
}

/** Wraps a new stream so that the client logs in again if the stream fails for lack of a valid token. */
function withTokenInvalidation<S extends ResponseStream<unknown>>(login: Login, stream: S): S {
  const { metadata } = login;
  const iterate = async function* (): AsyncGenerator<unknown> {
    try {
      yield* stream;
    } catch (error) {
      if (isTokenRejection(error)) login.discardToken();
      throw login.isMissing(metadata, error) ? new RpcError(...faultStatus["login-needed"]) : error;
    }
  };
  return { ...stream, [Symbol.asyncIterator]: iterate };
}
