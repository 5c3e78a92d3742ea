import { parentPort } from "node:worker_threads";
import { createRegistry } from "@bufbuild/protobuf";
import { must } from "../../lib/base/assert.ts";
import { messageOf } from "../../lib/base/message-of.ts";
import { file_rpc } from "../../lib/proto/gen/rpc_pb.js";
import { file_v3election } from "../../lib/proto/gen/v3election_pb.js";
import { file_v3lock } from "../../lib/proto/gen/v3lock_pb.js";
import { jsonBytes } from "./json-bytes.ts";
import { jsonToProtobuf, protobufToJson } from "./json-messages.ts";
import type { JsonJob, JsonResult } from "./json-thread.ts";

const port = must(parentPort ?? undefined, "this file is run as a worker");
/** The message types of all methods that the gateway serves. */
const types = createRegistry(file_rpc, file_v3lock, file_v3election);

/** The copies of a message up to this size are few enough to build at once, and die in the young generation. */
const SMALL_MESSAGE_BYTES = 512 * 1024;
/**
 * The thread collects its garbage after converting this much of larger messages. A conversion leaves several copies, and
 * neither the member's budgets nor its collections near the memory limit reach this heap.
 */
const COLLECT_AFTER_BYTES = 2 * 1024 * 1024;
let convertedBytes = 0;
const utf8 = new TextEncoder();

port.on("message", (job: JsonJob) => {
  const result = run(job);
  port.postMessage(result, "content" in result ? [result.content.buffer] : []);
  if (job.content.length > SMALL_MESSAGE_BYTES) convertedBytes += job.content.length;
  if (convertedBytes < COLLECT_AFTER_BYTES) return;
  convertedBytes = 0;
  setImmediate(() => globalThis.gc?.());
});

function run({ typeName, content }: JsonJob): JsonResult {
  const type = must(types.getMessage(typeName), `the message type ${typeName} is registered`);
  try {
    if (typeof content === "string") return { content: jsonToProtobuf(type, content) };
    const json = protobufToJson(type, content);
    return { content: content.length > SMALL_MESSAGE_BYTES ? jsonBytes(json) : utf8.encode(JSON.stringify(json)) };
  } catch (error) {
    return { failure: messageOf(error) };
  }
}
