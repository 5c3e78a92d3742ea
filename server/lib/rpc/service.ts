import { toBinary, type DescMessage, type DescMethod, type MessageShape } from "@bufbuild/protobuf";
import type { GenService, GenServiceMethods } from "@bufbuild/protobuf/codegenv2";
import type { ResponseConsumer } from "../memory/response-consumer.ts";
import { must } from "../base/assert.ts";
import { DomainError } from "../base/domain-error.ts";
import type { Redirection } from "../base/redirection.ts";
import type { Slices } from "../base/slices.ts";
import { decodeRequest } from "../proto/decode-request.ts";
import { hasTooManyObjects, scanMessage } from "../proto/message-scan.ts";
import type { SharedEncoding } from "../proto/shared-encoding.ts";
import type { CallAudit } from "./call-audit.ts";

/** The methods whose waits are measured. They do no long work of their own, and wait for no other client. */
const TIMED_METHODS: ReadonlySet<string> = new Set(["Range", "Put", "DeleteRange", "Txn", "LeaseGrant", "LeaseRevoke"]);

/** The connection on which a call arrived. It describes the client in logs, and grants no permissions. */
export interface CallOrigin {
  /** The client's address and port. */
  readonly remote: string;
  /** Returns the common name in the client's verified certificate, or undefined if the client presented none. */
  peerCommonName(): string | undefined;
  /** Makes the client use a new connection for its next calls. Running calls continue. Only gRPC supports this. */
  drain?(): void;
}

/** The information about a call that is available to a handler, independent of the transport. */
export interface CallContext {
  /** Returns the value of a metadata key, or the first value if there are several. The key must be in lower case. */
  metadata(key: string): string | undefined;
  /** Returns the common name in the client's verified certificate, or undefined if the client presented none. */
  peerCommonName(): string | undefined;
  readonly isCancelled: boolean;
  /**
   * Calls `run` once if the client cancels, the deadline passes or the connection is lost. If that has already
   * happened, it calls `run` immediately.
   */
  onCancelled(run: () => void): void;
  /**
   * The handle through which the call's responses are counted against the member's memory budgets. Undefined if the
   * caller limits the memory of its responses itself.
   */
  readonly consumer?: ResponseConsumer | undefined;
  /** Set by the transports, for the audit log. */
  readonly origin?: CallOrigin | undefined;
  /** Defined if the call may need a line in the audit log. A wrapper of the context must pass it on. */
  readonly audit?: CallAudit | undefined;
  /** Defined if an impaired member may send the call to another. A wrapper of the context must pass it on. */
  readonly redirection?: Redirection | undefined;
  /** Defined if the call may outlast its token. A wrapper of the context must pass it on. */
  readonly login?: CallLogin | undefined;
}

/** A long call's user, password hash and auth revision, from the moment when its credentials were first accepted. */
export interface CallLogin {
  user: { readonly name: string; readonly passwordHash: Uint8Array; readonly revision: number } | undefined;
}

/** A call that responds with any number of messages. */
export interface StreamCall<Request, Response> extends CallContext {
  /** The client's messages. The iteration ends when the client half-closes. A server-streaming call has one message. */
  readonly requests: AsyncIterable<Request>;
  /**
   * Encodes and queues a message, which the caller may modify afterwards. Returns false if the client is not keeping
   * up. In that case, wait for `drained` before sending the next message.
   */
  send(message: Response): boolean;
  /** Resolves when more messages may be sent, or when the call finishes. */
  drained(): Promise<void>;
  /** Registers work that precedes a move of the stream to another member. A wrapper of the call must pass it on. */
  beforeMove?(prepare: MovePreparation): void;
}

/** Sends what a client needs to resume a stream elsewhere. It gives up once `isWanted` is false, and never rejects. */
export type MovePreparation = (reason: "stop" | "impairment", isWanted: () => boolean) => Promise<void>;

export type UnaryHandler<Request, Response> = (request: Request, call: CallContext) => Response | Promise<Response>;

/**
 * Handles a streaming call. The call finishes with OK if the promise resolves, and with the error's status if it
 * rejects.
 */
export type StreamHandler<Request, Response> = (call: StreamCall<Request, Response>) => Promise<void>;

type Handler<M> = M extends {
  methodKind: "unary";
  input: infer I extends DescMessage;
  output: infer O extends DescMessage;
}
  ? UnaryHandler<MessageShape<I>, MessageShape<O>>
  : M extends { input: infer I extends DescMessage; output: infer O extends DescMessage }
    ? StreamHandler<MessageShape<I>, MessageShape<O>>
    : never;

/** One handler for each method of a generated service. */
export type Implementation<S> = S extends GenService<infer M> ? { readonly [K in keyof M]: Handler<M[K]> } : never;

/** A request that has not been decoded yet. */
export interface PendingDecode {
  /** The estimated memory of the decoded request. */
  readonly decodedBytes: number;
  readonly slices: Slices<unknown>;
}

interface MethodCodec {
  /** `/package.Service/Method` */
  readonly path: string;
  readonly service: string;
  readonly input: DescMessage;
  readonly output: DescMessage;
  readonly name: string;
  /** Whether the method is in `TIMED_METHODS`. */
  readonly isTimed: boolean;
  /** Decodes a request. Throws request-too-large if it holds so many objects that decoding would take too long. */
  readonly decode: (bytes: Uint8Array) => unknown;
  /** Decodes a request in time slices. Defined for methods whose requests may have thousands of sub-messages. */
  readonly decodeInSlices: ((bytes: Uint8Array) => PendingDecode) | undefined;
  readonly encode: (message: unknown) => Uint8Array;
  /**
   * Encodes to the same bytes as `encode`, without copying data that many messages share. Returns undefined if this
   * message shares nothing.
   */
  readonly encodeShared: ((message: unknown) => SharedEncoding | undefined) | undefined;
}

/** A method with its codec and its handler, which is all that a transport needs. */
export type BoundMethod = MethodCodec &
  (
    | { readonly kind: "unary"; readonly handle: UnaryHandler<unknown, unknown> }
    | { readonly kind: "server_streaming" | "bidi_streaming"; readonly handle: StreamHandler<unknown, unknown> }
  );

/** Estimates the memory of a decoded request. A few bytes on the wire can become many objects. */
export function requestBytes({ input }: BoundMethod, wire: Uint8Array): number {
  return scanMessage(input, wire).decodedBytes;
}

/**
 * Codecs that replace a method's generated ones where profiling shows a benefit. Overrides are keyed by method path.
 */
export interface CodecOverride {
  readonly decode?: (bytes: Uint8Array) => unknown;
  readonly decodeInSlices?: (bytes: Uint8Array) => Slices<unknown>;
  readonly encode?: (message: unknown) => Uint8Array;
  readonly encodeShared?: (message: unknown) => SharedEncoding | undefined;
}

/** Binds the methods of a generated service to their handlers. */
export function bindService<M extends GenServiceMethods>(
  service: GenService<M>,
  implementation: Implementation<GenService<M>>,
  overrides: Readonly<Record<string, CodecOverride>> = {},
): readonly BoundMethod[] {
  const handlers = implementation as Readonly<Record<string, unknown>>;
  return service.methods.map((method) => bindMethod(service.typeName, method, handlers[method.localName], overrides));
}

function bindMethod(
  service: string,
  method: DescMethod,
  handler: unknown,
  overrides: Readonly<Record<string, CodecOverride>>,
): BoundMethod {
  const { input, output } = method;
  const path = `/${service}/${method.name}`;
  const decode = overrides[path]?.decode ?? ((bytes) => decodeRequest(input, bytes));
  const decodeInSlices = overrides[path]?.decodeInSlices;
  const codec: MethodCodec = {
    path,
    service,
    input,
    output,
    name: method.name,
    isTimed: TIMED_METHODS.has(method.name),
    decode: (bytes) => {
      if (hasTooManyObjects(input, bytes)) throw new DomainError("request-too-large");
      return decode(bytes);
    },
    decodeInSlices:
      decodeInSlices &&
      ((bytes) => {
        const scan = scanMessage(input, bytes);
        if (scan.hasTooManyObjects) throw new DomainError("request-too-large");
        return { decodedBytes: scan.decodedBytes, slices: decodeInSlices(bytes) };
      }),
    encode: overrides[path]?.encode ?? ((message) => toBinary(output, message as MessageShape<typeof output>)),
    encodeShared: overrides[path]?.encodeShared,
  };
  const handle = must(handler ?? undefined, `${path} has a handler`);
  if (method.methodKind === "unary")
    return { ...codec, kind: "unary", handle: handle as UnaryHandler<unknown, unknown> };
  const kind = method.methodKind === "server_streaming" ? "server_streaming" : "bidi_streaming";
  return { ...codec, kind, handle: handle as StreamHandler<unknown, unknown> };
}
