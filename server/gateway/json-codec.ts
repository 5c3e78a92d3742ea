import { messageOf } from "../base/message-of.ts";
import { outlineOf } from "../proto/message-walk.ts";
import type { BoundMethod } from "../rpc/service.ts";
import { requestWork } from "../scheduling/request-work.ts";
import { Code, RpcError } from "../rpc/status.ts";
import { bytesOfJson, jsonOfBytes } from "./json-messages.ts";
import { JsonThread, type JsonAsker } from "./json-thread.ts";

/** Characters of JSON, or bytes of an answer, that are translated in this thread: it takes a few milliseconds. */
const MAX_HERE = 16 * 1024;
/** The same for its objects, each of which takes some microseconds. */
const MAX_OBJECTS_HERE = 512;
/** Bytes of an answer whose JSON, a third longer, still is a string to V8. */
const MAX_AS_JSON = 384 * 1024 * 1024;
/** From so many on they wait for their turn: many connections may bring theirs at once. */
const WAITS_FROM = 1024;

const thread = new JsonThread();

/** The request that a JSON text says; `onDecoded` is told what its objects take. Fault: there is none in it, or it is too large. */
export async function decodeRequest(
  { input, decode }: BoundMethod,
  text: string,
  maxBytes: number,
  asker?: JsonAsker,
  onDecoded?: (bytes: number) => void,
): Promise<unknown> {
  const isHere = text.length <= MAX_HERE && text.split("{", MAX_OBJECTS_HERE + 1).length <= MAX_OBJECTS_HERE;
  if (isHere && text.length >= WAITS_FROM) await requestWork.next();
  const bytes = isHere ? parse(input, text) : await parseElsewhere(input.typeName, text, asker);
  if (bytes.length > maxBytes) {
    const sizes = `${String(bytes.length)} vs. ${String(maxBytes)}`;
    throw new RpcError(Code.RESOURCE_EXHAUSTED, `grpc: received message larger than max (${sizes})`);
  }
  const request = decode(bytes);
  onDecoded?.(outlineOf(input, bytes).decodedBytes - bytes.length);
  return request;
}

/** An answer as JSON. It goes by way of its bytes, some answers are nothing else, and is free to be changed at once. */
export function answerJson(method: BoundMethod, response: unknown, asker?: JsonAsker): string | Promise<string> {
  return encodedJson(method, method.encode(response), asker);
}

/** The same for an answer that is encoded already. */
export function encodedJson({ output }: BoundMethod, bytes: Uint8Array, asker?: JsonAsker): string | Promise<string> {
  if (bytes.length > MAX_HERE) return jsonElsewhere(output.typeName, bytes, asker);
  return bytes.length < WAITS_FROM
    ? jsonOfBytes(output, bytes)
    : requestWork.next().then(() => jsonOfBytes(output, bytes));
}

function parse(input: BoundMethod["input"], text: string): Uint8Array {
  try {
    return bytesOfJson(input, text);
  } catch (error) {
    throw unreadable(messageOf(error), error);
  }
}

async function parseElsewhere(typeName: string, text: string, asker?: JsonAsker): Promise<Uint8Array> {
  const result = await thread.translate({ typeName, content: text }, asker);
  if ("failure" in result) throw unreadable(result.failure);
  return result.content as Uint8Array;
}

async function jsonElsewhere(typeName: string, content: Uint8Array, asker?: JsonAsker): Promise<string> {
  if (content.length > MAX_AS_JSON)
    throw new RpcError(Code.RESOURCE_EXHAUSTED, "the response is too large for JSON: request less data, or use gRPC");
  const result = await thread.translate({ typeName, content }, asker);
  if ("failure" in result) throw new Error(result.failure);
  return result.content as string;
}

function unreadable(message: string, cause?: unknown): RpcError {
  return new RpcError(Code.INVALID_ARGUMENT, message, { cause });
}
