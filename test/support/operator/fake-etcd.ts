import {
  create,
  fromBinary,
  toBinary,
  type DescMessage,
  type DescMethod,
  type MessageInitShape,
  type MessageShape,
} from "@bufbuild/protobuf";
import type { GenService, GenServiceMethods } from "@bufbuild/protobuf/codegenv2";
import {
  Server,
  ServerCredentials,
  type handleServerStreamingCall,
  type handleUnaryCall,
  type ServiceDefinition,
} from "@grpc/grpc-js";
import { onTestFinished } from "vitest";
import { Membership } from "#/server/lib/proto/gen/kvorum_membership_pb.js";
import { Auth, Cluster, KV, Maintenance } from "#/server/lib/proto/gen/rpc_pb.js";
import { RpcError } from "#/server/lib/rpc/status.ts";

type MethodHandler<M> = M extends {
  methodKind: infer K;
  input: infer I extends DescMessage;
  output: infer O extends DescMessage;
}
  ? K extends "unary"
    ? (request: MessageShape<I>) => MessageInitShape<O> | Promise<MessageInitShape<O>>
    : K extends "server_streaming"
      ? (request: MessageShape<I>, metadata: Record<string, unknown>) => AsyncIterable<MessageInitShape<O>>
      : never
  : never;
type ServiceHandlers<S> = S extends GenService<infer M> ? { readonly [K in keyof M]?: MethodHandler<M[K]> } : never;

/**
 * A fake member's handlers, by method. A method without a handler is unimplemented. If a handler throws an RpcError,
 * the call fails with that status.
 */
export interface FakeHandlers {
  readonly kv?: ServiceHandlers<typeof KV>;
  readonly cluster?: ServiceHandlers<typeof Cluster>;
  readonly auth?: ServiceHandlers<typeof Auth>;
  readonly maintenance?: ServiceHandlers<typeof Maintenance>;
  readonly membership?: ServiceHandlers<typeof Membership>;
}

/** A fake member that serves the test's responses over real gRPC. */
export interface FakeEtcd {
  /** `127.0.0.1:port`. */
  readonly endpoint: string;
  /** Names of the methods that were called, in order. */
  readonly calls: readonly string[];
  readonly stop: () => void;
}

/** Starts a fake member on a free port. It stops at the end of the test. */
export async function fakeEtcd(
  handlers: FakeHandlers,
  options: { readonly tls?: { readonly cert: Buffer; readonly key: Buffer } } = {},
): Promise<FakeEtcd> {
  const server = new Server();
  const calls: string[] = [];
  const add = <M extends GenServiceMethods>(service: GenService<M>, serviceHandlers: object = {}): void => {
    const methods = serviceHandlers as Record<string, ((request: unknown) => unknown) | undefined>;
    const definition: Record<string, ServiceDefinition[string]> = {};
    const implementation: Record<
      string,
      handleUnaryCall<unknown, unknown> | handleServerStreamingCall<unknown, unknown>
    > = {};
    for (const method of service.methods) {
      const handler = methods[method.localName];
      if (!handler) continue;
      definition[method.name] = methodDefinition(method);
      implementation[method.name] =
        method.methodKind === "unary" ? unary(method, handler, calls) : stream(method, handler, calls);
    }
    if (Object.keys(definition).length > 0) server.addService(definition, implementation);
  };
  add(KV, handlers.kv);
  add(Cluster, handlers.cluster);
  add(Auth, handlers.auth);
  add(Maintenance, handlers.maintenance);
  add(Membership, handlers.membership);
  const { tls } = options;
  const credentials = tls
    ? ServerCredentials.createSsl(null, [{ private_key: tls.key, cert_chain: tls.cert }])
    : ServerCredentials.createInsecure();
  const port = await new Promise<number>((resolve, reject) => {
    server.bindAsync("127.0.0.1:0", credentials, (error, bound) => (error ? reject(error) : resolve(bound)));
  });
  onTestFinished(() => server.forceShutdown());
  return { endpoint: `127.0.0.1:${String(port)}`, calls, stop: () => server.forceShutdown() };
}

/** Describes a method to a grpc-js server. */
export function methodDefinition(method: DescMethod): ServiceDefinition[string] {
  return {
    path: `/${method.parent.typeName}/${method.name}`,
    requestStream: false,
    responseStream: method.methodKind === "server_streaming",
    requestSerialize: () => Buffer.alloc(0),
    requestDeserialize: (bytes: Buffer) => fromBinary(method.input, bytes),
    responseSerialize: (response: MessageInitShape<DescMessage>) =>
      Buffer.from(toBinary(method.output, create(method.output, response))),
    responseDeserialize: () => undefined,
  };
}

function unary(
  method: DescMethod,
  handler: (request: unknown) => unknown,
  calls: string[],
): handleUnaryCall<unknown, unknown> {
  return (call, callback) => {
    calls.push(method.name);
    Promise.resolve()
      .then(() => handler(call.request))
      .then(
        (response) => callback(null, response),
        (error: unknown) => callback(statusOf(error)),
      );
  };
}

function stream(
  method: DescMethod,
  handler: (request: unknown, metadata: object) => unknown,
  calls: string[],
): handleServerStreamingCall<unknown, unknown> {
  return (call) => {
    calls.push(method.name);
    const send = async (): Promise<void> => {
      for await (const response of handler(call.request, call.metadata.getMap()) as AsyncIterable<unknown>) {
        if (call.cancelled) return;
        if (!call.write(response)) await new Promise((resolve) => call.once("drain", resolve));
      }
      call.end();
    };
    send().catch((error: unknown) => call.emit("error", statusOf(error)));
  };
}

function statusOf(error: unknown): { code: number; details: string } {
  if (error instanceof RpcError) return { code: error.code, details: error.message };
  return { code: 2, details: String(error) };
}
