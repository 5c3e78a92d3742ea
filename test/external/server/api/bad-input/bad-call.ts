import { create, toBinary, type DescMessage, type DescMethod, type MessageInitShape } from "@bufbuild/protobuf";

/** A call with bad input. Its expected result is recorded from real etcd. */
export interface BadCall {
  /** A description of the request that distinguishes it from the other calls. */
  readonly text: string;
  readonly path: string;
  /** The encoded request messages. They are sent unchanged and may be invalid. */
  readonly requests: readonly Uint8Array[];
  /** The schema for decoding responses. If undefined, responses are ignored. */
  readonly output: DescMessage | undefined;
  /** The number of responses to read from a stream that stays open. */
  readonly responses?: number;
  readonly metadata?: Readonly<Record<string, string>>;
  /** The user whose token is sent with the call. */
  readonly as?: "root" | "user";
  /** Set if the wording of the error is specific to the decoder. Only the status code is then compared. */
  readonly isMessageIgnored?: true;
}

type BadCallOptions = Partial<Pick<BadCall, "responses" | "metadata" | "as" | "isMessageIgnored">>;

/**
 * Builds a call from a method and its request, or its list of requests. The requests must be encodable as protobuf
 * messages.
 */
export function badCall<M extends DescMethod>(
  method: M,
  request: MessageInitShape<M["input"]> | readonly MessageInitShape<M["input"]>[],
  options: BadCallOptions = {},
): BadCall {
  const requests = (Array.isArray(request) ? request : [request]) as readonly MessageInitShape<M["input"]>[];
  return {
    text: `${method.parent.name}/${method.name} ${requests.map(describeRequest).join(" ")}${describeOptions(options)}`,
    path: pathOf(method),
    requests: requests.map((message) => toBinary(method.input, create(method.input, message))),
    output: method.output,
    ...options,
  };
}

/** Builds a call from raw bytes, which need not be a valid message. */
export function rawCall(path: string, hex: string, options: BadCallOptions = {}): BadCall {
  return {
    text: `${path} bytes ${hex === "" ? "none" : hex}${describeOptions(options)}`,
    path,
    requests: [Buffer.from(hex, "hex")],
    output: undefined,
    ...options,
  };
}

/** Returns the gRPC path of a method. */
export function pathOf(method: DescMethod): string {
  return `/${method.parent.typeName}/${method.name}`;
}

function describeOptions({ as, metadata }: BadCallOptions): string {
  return `${as === undefined ? "" : ` as ${as}`}${metadata ? ` with ${JSON.stringify(metadata)}` : ""}`;
}

const MAX_DESCRIBED_LENGTH = 60;

function describeRequest(request: unknown): string {
  return JSON.stringify(request, function (this: Readonly<Record<string, unknown>>, key, json: unknown) {
    // Read the original value, because `toJSON` has already converted a Buffer in `json`.
    const value = this[key] ?? json;
    if (value instanceof Uint8Array) return abbreviate(Buffer.from(value).toString("latin1"));
    if (Array.isArray(value) && value.length > MAX_DESCRIBED_LENGTH)
      return `${String(value.length)} of ${describeRequest(value[0])}`;
    return typeof value === "bigint" ? String(value) : value;
  });
}

function abbreviate(text: string): string {
  return text.length <= MAX_DESCRIBED_LENGTH ? text : `${String(text.length)} bytes`;
}
