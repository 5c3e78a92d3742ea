import { create } from "@bufbuild/protobuf";
import { expect, onTestFinished, test } from "vitest";
import { observeLeaders, type ElectionClient, type Leader } from "#/server/client/election.ts";
import { LeaderResponseSchema, type LeaderResponse } from "#/server/lib/proto/gen/v3election_pb.js";
import { Code, RpcError } from "#/server/lib/rpc/status.ts";
import { ManualTiming, settled } from "#/test/support/time/manual-timing.ts";
import { ScriptedStream } from "#/test/support/clients/scripted-stream.ts";
import { bytes } from "#/test/support/storage/test-machine.ts";

type Stream = ScriptedStream<never, LeaderResponse>;

/** Starts an observer, and records the streams that it opens and the leaders that it reports. */
function startObserver() {
  const timing = new ManualTiming();
  const streams: Stream[] = [];
  const observe = (): Stream => {
    const stream: Stream = new ScriptedStream();
    streams.push(stream);
    return stream;
  };
  const client = {
    election: { observe, leader: async () => ({}) },
    connect: async () => {},
  } as unknown as ElectionClient;
  const controller = new AbortController();
  const leaders: Leader[] = [];
  const outcome = (async () => {
    for await (const leader of observeLeaders(client, "e", controller.signal, timing)) leaders.push(leader);
    return "ended";
  })().catch((error: unknown) => error);
  onTestFinished(async () => {
    controller.abort();
    await outcome;
  });
  return { timing, streams, leaders, outcome, controller };
}

const leaderResponse = (value: string, revision: number): LeaderResponse =>
  create(LeaderResponseSchema, { kv: { value: bytes(value), lease: 7n, modRevision: BigInt(revision) } });

const UNAVAILABLE = new RpcError(Code.UNAVAILABLE, "the member is away");

test("reports each leader once, although every new stream starts with the current leader", async () => {
  const { timing, streams, leaders } = startObserver();
  await settled();
  streams[0]?.respond(leaderResponse("a", 5));
  await settled();
  streams[0]?.finish(UNAVAILABLE);
  await timing.advance(50);
  for (const [value, revision] of [
    ["a", 5],
    ["b", 8],
  ] as const)
    streams[1]?.respond(leaderResponse(value, revision));
  streams[1]?.respond(create(LeaderResponseSchema, {}));
  await settled();
  expect(leaders.map(({ value, revision }) => [value, revision])).toEqual([
    ["a", 5],
    ["b", 8],
  ]);
});

test("backs off between streams that report nothing new, and resets the backoff after a new leader", async () => {
  const { timing, streams } = startObserver();
  const expectReconnectDelay = async (response: LeaderResponse, waitMs: number): Promise<void> => {
    const count = streams.length;
    streams.at(-1)?.respond(response);
    await settled();
    streams.at(-1)?.finish();
    await timing.advance(waitMs - 1);
    expect(streams).toHaveLength(count);
    await timing.advance(1);
    expect(streams).toHaveLength(count + 1);
  };
  await settled();
  await expectReconnectDelay(leaderResponse("a", 5), 50);
  await expectReconnectDelay(leaderResponse("a", 5), 100);
  await expectReconnectDelay(leaderResponse("a", 5), 200);
  await expectReconnectDelay(leaderResponse("b", 6), 50);
});

test("fails on a permanent error, and stops and cancels the stream when the signal aborts", async () => {
  const denied = startObserver();
  await settled();
  const permissionError = new RpcError(Code.PERMISSION_DENIED, "etcdserver: permission denied");
  denied.streams[0]?.finish(permissionError);
  expect(await denied.outcome).toBe(permissionError);

  const aborted = startObserver();
  await settled();
  aborted.controller.abort();
  expect(await aborted.outcome).toBe("ended");
  expect(aborted.streams[0]?.isCancelled).toBe(true);
});
