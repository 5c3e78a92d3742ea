import { create, type MessageInitShape } from "@bufbuild/protobuf";
import { expect, onTestFinished, test } from "vitest";
import { CompactedError } from "#/server/client/compacted-error.ts";
import { watchChanges, type WatchBatch, type WatchOptions } from "#/server/client/watch-changes.ts";
import { WatchRefusedError } from "#/server/client/watch-refused-error.ts";
import { WatchResponseSchema, type WatchRequestSchema, type WatchResponse } from "#/server/lib/proto/gen/rpc_pb.js";
import { Code, RpcError } from "#/server/lib/rpc/status.ts";
import { ManualTiming, settled } from "#/test/support/time/manual-timing.ts";
import { ScriptedStream } from "#/test/support/clients/scripted-stream.ts";

type Stream = ScriptedStream<MessageInitShape<typeof WatchRequestSchema>, WatchResponse>;

/** Starts a watch, and records the streams that it opens and the batches that it yields. */
function startWatch(options: Partial<WatchOptions> = {}) {
  const timing = new ManualTiming();
  const streams: Stream[] = [];
  const connectErrors: Error[] = [];
  let logins = 0;
  const client = {
    watch: {
      watch: () => {
        const stream: Stream = new ScriptedStream();
        streams.push(stream);
        return stream;
      },
    },
    connect: async () => {
      const failure = connectErrors.shift();
      if (failure !== undefined) throw failure;
    },
    forgetLogin: () => {
      logins++;
    },
  };
  const controller = new AbortController();
  const batches: WatchBatch[] = [];
  const outcome = (async () => {
    const watchOptions = { key: Buffer.from("k"), signal: controller.signal, ...options };
    for await (const batch of watchChanges(client, watchOptions, timing)) batches.push(batch);
    return "ended";
  })().catch((error: unknown) => error);
  onTestFinished(async () => {
    controller.abort();
    await outcome;
  });
  const startRevisionOf = (index: number): unknown => {
    const request = streams[index]?.sent[0]?.requestUnion;
    return request?.case === "createRequest" ? request.value?.startRevision : undefined;
  };
  return {
    timing,
    streams,
    failures: connectErrors,
    batches,
    outcome,
    controller,
    startRevisionOf,
    logins: () => logins,
  };
}

function watchResponse(revision: number, rest: Omit<MessageInitShape<typeof WatchResponseSchema>, "$typeName"> = {}) {
  return create(WatchResponseSchema, { header: { revision: BigInt(revision) }, ...rest });
}

function put(revision: number) {
  return { kv: { key: Buffer.from("k"), modRevision: BigInt(revision) } };
}

const UNAVAILABLE = new RpcError(Code.UNAVAILABLE, "the member is away");

test("a watch without a start revision resumes after its creation revision, even if it saw no events", async () => {
  const { streams, timing, startRevisionOf } = startWatch();
  await settled();
  streams[0]?.respond(watchResponse(7, { created: true }));
  await settled();
  streams[0]?.finish(UNAVAILABLE);
  await timing.advance(10_000);
  expect(streams).toHaveLength(2);
  expect([startRevisionOf(0), startRevisionOf(1)]).toEqual([0n, 8n]);
});

test("resumes after the last revision it saw, and yields no event twice", async () => {
  const { streams, timing, startRevisionOf, batches } = startWatch({ startRevision: 3 });
  await settled();
  streams[0]?.respond(watchResponse(9, { created: true }));
  streams[0]?.respond(watchResponse(9, { events: [put(3), put(5)] }));
  await settled();
  streams[0]?.finish(UNAVAILABLE);
  await timing.advance(10_000);
  streams[1]?.respond(watchResponse(9, { created: true }));
  streams[1]?.respond(watchResponse(9, { events: [put(6)] }));
  await settled();
  expect([startRevisionOf(0), startRevisionOf(1)]).toEqual([3n, 6n]);
  expect(batches.flatMap(({ events }) => events.map(({ kv }) => kv?.modRevision))).toEqual([3n, 5n, 6n]);
});

test("progress notifications advance the resume revision, and are yielded only if requested", async () => {
  for (const progressNotify of [true, false]) {
    const { streams, timing, startRevisionOf, batches } = startWatch({ startRevision: 3, progressNotify });
    await settled();
    streams[0]?.respond(watchResponse(2, { created: true }));
    streams[0]?.respond(watchResponse(50));
    await settled();
    streams[0]?.finish();
    await timing.advance(10_000);
    expect(startRevisionOf(1)).toBe(51n);
    expect(batches).toEqual(progressNotify ? [{ revision: 50, events: [] }] : []);
  }
});

test("yields a fragmented revision as one batch, and requests it again if a fragment is missing", async () => {
  const { streams, timing, startRevisionOf, batches } = startWatch({ startRevision: 4 });
  await settled();
  streams[0]?.respond(watchResponse(4, { created: true }));
  streams[0]?.respond(watchResponse(4, { events: [put(4)], fragment: true }));
  await settled();
  expect(batches).toEqual([]);
  streams[0]?.finish(UNAVAILABLE);
  await timing.advance(10_000);
  expect(startRevisionOf(1)).toBe(4n);
  streams[1]?.respond(watchResponse(4, { events: [put(4)], fragment: true }));
  streams[1]?.respond(watchResponse(4, { events: [put(4)] }));
  await settled();
  expect(batches.map(({ revision, events }) => [revision, events.length])).toEqual([[4, 2]]);
});

test("fails with a CompactedError that carries the compact revision", async () => {
  const { streams, outcome } = startWatch({ startRevision: 3 });
  await settled();
  streams[0]?.respond(watchResponse(90, { canceled: true, compactRevision: 40n }));
  const error = await outcome;
  expect(error).toBeInstanceOf(CompactedError);
  expect(error).toMatchObject({ compactRevision: 40 });
});

test("fails with the server's reason if the watch is denied, but logs in again if the token is invalid", async () => {
  const denied = startWatch();
  await settled();
  denied.streams[0]?.respond(watchResponse(1, { canceled: true, cancelReason: "etcdserver: permission denied" }));
  expect(await denied.outcome).toEqual(new WatchRefusedError("etcdserver: permission denied"));

  const expired = startWatch();
  await settled();
  expired.streams[0]?.respond(watchResponse(1, { canceled: true, cancelReason: "etcdserver: invalid auth token" }));
  await expired.timing.advance(10_000);
  expect(expired.streams).toHaveLength(2);
  expect(expired.logins()).toBe(1);
});

test("retries after a rate limit, but after the limit on watches only if the watch existed before", async () => {
  const refusal = (limit: string) =>
    watchResponse(1, { created: true, canceled: true, cancelReason: `kvorum: ${limit} limit exceeded for prefix "k"` });
  const fresh = startWatch();
  await settled();
  fresh.streams[0]?.respond(refusal("rate"));
  await fresh.timing.advance(10_000);
  fresh.streams[1]?.respond(refusal("watch"));
  expect(await fresh.outcome).toBeInstanceOf(WatchRefusedError);
  expect([fresh.streams.length, fresh.startRevisionOf(1)]).toEqual([2, 0n]);

  const resumed = startWatch();
  await settled();
  resumed.streams[0]?.respond(watchResponse(7, { created: true }));
  await settled();
  resumed.streams[0]?.finish(UNAVAILABLE);
  await resumed.timing.advance(10_000);
  resumed.streams[1]?.respond(refusal("watch"));
  await resumed.timing.advance(10_000);
  expect([resumed.streams.length, resumed.startRevisionOf(2)]).toEqual([3, 8n]);
});

test("fails if the login is rejected", async () => {
  const { timing, failures: connectErrors, streams, outcome } = startWatch();
  await settled();
  connectErrors.push(
    new RpcError(Code.INVALID_ARGUMENT, "etcdserver: authentication failed, invalid user ID or password"),
  );
  streams[0]?.finish(UNAVAILABLE);
  await timing.advance(10_000);
  expect(await outcome).toMatchObject({ code: Code.INVALID_ARGUMENT });
});

test("keeps retrying with backoff while no endpoint is reachable", async () => {
  const { timing, failures: connectErrors, streams } = startWatch();
  await settled();
  connectErrors.push(...Array.from({ length: 20 }, () => UNAVAILABLE));
  streams[0]?.finish(UNAVAILABLE);
  await timing.advance(1000);
  // The watch has retried after pauses of 50, 100, 200 and 400 ms.
  expect(connectErrors).toHaveLength(16);
  await timing.advance(60_000);
  expect(connectErrors).toHaveLength(0);
  expect(streams).toHaveLength(2);
});

test("aborting the signal stops the watch without an error and cancels the stream", async () => {
  const { streams, outcome, controller } = startWatch();
  await settled();
  controller.abort();
  expect(await outcome).toBe("ended");
  expect(streams[0]?.isCancelled).toBe(true);
});

test("leaving the loop cancels the stream", async () => {
  const stream: Stream = new ScriptedStream();
  const client = { watch: { watch: () => stream }, connect: async () => {}, forgetLogin: () => {} };
  stream.respond(watchResponse(4, { events: [put(4)] }));
  for await (const { revision } of watchChanges(client, { key: Buffer.from("k") }, new ManualTiming())) {
    expect(revision).toBe(4);
    break;
  }
  expect(stream.isCancelled).toBe(true);
});
