import { create, toBinary, type DescMessage, type DescMethod, type MessageInitShape } from "@bufbuild/protobuf";

/** One call of the table that is recorded from real etcd. */
export interface BadCall {
  /** What is asked, in words that tell the calls apart. */
  readonly text: string;
  readonly path: string;
  /** The messages that are sent, as they are: they need not be valid. */
  readonly requests: readonly Uint8Array[];
  /** How an answer is read; undefined: by nobody. */
  readonly output: DescMessage | undefined;
  /** Answers to read of a stream that does not end by itself. */
  readonly responses?: number;
  readonly metadata?: Readonly<Record<string, string>>;
  /** Whose token goes with it. */
  readonly as?: "root" | "user";
  /** The message is the decoder's own wording of what it cannot read: only the code is compared. */
  readonly isMessageIgnored?: true;
}

type BadCallOptions = Partial<Pick<BadCall, "responses" | "metadata" | "as" | "isMessageIgnored">>;

/** A call of a method with a request that can be encoded. */
export function bad<M extends DescMethod>(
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

/** A call with bytes that need not be a message. */
export function raw(path: string, hex: string, options: BadCallOptions = {}): BadCall {
  return {
    text: `${path} bytes ${hex === "" ? "none" : hex}${describeOptions(options)}`,
    path,
    requests: [Buffer.from(hex, "hex")],
    output: undefined,
    ...options,
  };
}

/** As gRPC names it. */
export function pathOf(method: DescMethod): string {
  return `/${method.parent.typeName}/${method.name}`;
}

function describeOptions({ as, metadata }: BadCallOptions): string {
  return `${as === undefined ? "" : ` as ${as}`}${metadata ? ` with ${JSON.stringify(metadata)}` : ""}`;
}

const MAX_DESCRIBED_LENGTH = 60;

function describeRequest(request: unknown): string {
  return JSON.stringify(request, function (this: Readonly<Record<string, unknown>>, key, json: unknown) {
    // A Buffer has turned itself into a list by now.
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
