import { messageOf } from "../../lib/base/message-of.ts";
import { scanMessage } from "../../lib/proto/message-scan.ts";
import type { BoundMethod } from "../../lib/rpc/service.ts";
import { requestWork } from "../../lib/scheduling/request-work.ts";
import { Code, RpcError } from "../../lib/rpc/status.ts";
import type { Json } from "./json-bytes.ts";
import { jsonToProtobuf, protobufToJson } from "./json-messages.ts";
import { JsonThread, type JsonJobContext } from "./json-thread.ts";

/**
 * The maximum size of a message that is converted on the main thread, in JSON characters for a request and in protobuf
 * bytes for a response. Converting this much takes a few milliseconds.
 */
const MAX_INLINE_LENGTH = 16 * 1024;
/**
 * The maximum number of JSON objects in a request that is parsed on the main thread. Each object takes a few
 * microseconds.
 */
const MAX_INLINE_OBJECTS = 512;
/** The maximum protobuf size of a response. Its JSON is a third longer, and must still fit in a client's string. */
const MAX_JSON_RESPONSE_BYTES = 384 * 1024 * 1024;
/**
 * Main-thread conversions of at least this length wait in the shared work queue, because many connections may need a
 * conversion at the same time.
 */
const MIN_QUEUED_LENGTH = 1024;

const thread = new JsonThread();

/**
 * Decodes a request from JSON, and passes the estimated memory size of the decoded objects to `onDecoded`. Throws if
 * the text is not a valid request, or is too large.
 */
export async function decodeRequest(
  { input, decode }: BoundMethod,
  text: string,
  maxBytes: number,
  context?: JsonJobContext,
  onDecoded?: (bytes: number) => void,
): Promise<unknown> {
  const isInline =
    text.length <= MAX_INLINE_LENGTH && text.split("{", MAX_INLINE_OBJECTS + 1).length <= MAX_INLINE_OBJECTS;
  if (isInline && text.length >= MIN_QUEUED_LENGTH) await requestWork.next();
  const bytes = isInline ? parse(input, text) : await parseInWorker(input.typeName, text, context);
  if (bytes.length > maxBytes) {
    const sizes = `${String(bytes.length)} vs. ${String(maxBytes)}`;
    throw new RpcError(Code.RESOURCE_EXHAUSTED, `grpc: received message larger than max (${sizes})`);
  }
  const request = decode(bytes);
  onDecoded?.(scanMessage(input, bytes).decodedBytes - bytes.length);
  return request;
}

/**
 * Converts a response to JSON by first encoding it as protobuf, because some responses exist only as bytes. The caller
 * may modify the response as soon as this function returns.
 */
export function responseToJson(method: BoundMethod, response: unknown, context?: JsonJobContext): Json | Promise<Json> {
  return encodedResponseToJson(method, method.encode(response), context);
}

/** Converts an encoded response to JSON. */
export function encodedResponseToJson(
  { output }: BoundMethod,
  bytes: Uint8Array,
  context?: JsonJobContext,
): Json | Promise<Json> {
  if (bytes.length > MAX_INLINE_LENGTH) return toJsonInWorker(output.typeName, bytes, context);
  const convert = (): string => JSON.stringify(protobufToJson(output, bytes));
  return bytes.length < MIN_QUEUED_LENGTH ? convert() : requestWork.next().then(convert);
}

function parse(input: BoundMethod["input"], text: string): Uint8Array {
  try {
    return jsonToProtobuf(input, text);
  } catch (error) {
    throw invalidArgument(messageOf(error), error);
  }
}

async function parseInWorker(typeName: string, text: string, context?: JsonJobContext): Promise<Uint8Array> {
  const result = await thread.convert({ typeName, content: text }, context);
  if ("failure" in result) throw invalidArgument(result.failure);
  return result.content;
}

async function toJsonInWorker(typeName: string, content: Uint8Array, context?: JsonJobContext): Promise<Json> {
  if (content.length > MAX_JSON_RESPONSE_BYTES)
    throw new RpcError(
      Code.RESOURCE_EXHAUSTED,
      "the response is too large for JSON: read less data, or use gRPC (any write in the request was applied)",
    );
  const result = await thread.convert({ typeName, content }, context);
  if ("failure" in result) throw new Error(result.failure);
  return result.content;
}

function invalidArgument(message: string, cause?: unknown): RpcError {
  return new RpcError(Code.INVALID_ARGUMENT, message, { cause });
}
