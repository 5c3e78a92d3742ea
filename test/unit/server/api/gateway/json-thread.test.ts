import { create, toBinary } from "@bufbuild/protobuf";
import { expect, test } from "vitest";
import { JsonThread } from "#/server/api/gateway/json-thread.ts";
import { PutRequestSchema } from "#/server/lib/proto/gen/rpc_pb.js";

function job(bytes: number) {
  const content = toBinary(PutRequestSchema, create(PutRequestSchema, { value: new Uint8Array(bytes) }));
  return { typeName: PutRequestSchema.typeName, content };
}

test("a small job does not wait for all queued large jobs", async () => {
  const thread = new JsonThread();
  const order: string[] = [];
  const large = Array.from({ length: 20 }, () => thread.convert(job(2_000_000)).then(() => order.push("large")));
  const small = thread.convert(job(20_000)).then(() => order.push("small"));
  await Promise.all([...large, small]);
  expect(order.indexOf("small")).toBeLessThan(5);
});

test("each concurrent job gets its own result", async () => {
  const thread = new JsonThread();
  const sizes = [30_000, 3, 300_000, 3000];
  const results = await Promise.all(sizes.map((bytes) => thread.convert(job(bytes))));
  const valueLength = (result: (typeof results)[number]): number =>
    "failure" in result
      ? -1
      : Buffer.from((JSON.parse(Buffer.from(result.content).toString()) as { value: string }).value, "base64").length;
  expect(results.map(valueLength)).toEqual(sizes);
});

test("drops queued jobs of canceled calls", async () => {
  const thread = new JsonThread();
  const jobs = Array.from({ length: 20 }, () => thread.convert(job(2_000_000), { isCancelled: true }));
  const done = (await Promise.allSettled(jobs)).filter(({ status }) => status === "fulfilled");
  expect(done.length).toBeLessThan(10);
});
