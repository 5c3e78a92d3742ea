import { create, type MessageInitShape } from "@bufbuild/protobuf";
import { expect, test } from "vitest";
import { Access } from "#/server/api/services/access.ts";
import { rangeStream } from "#/server/api/services/kv/range-stream.ts";
import type { Fetching } from "#/server/state/mvcc/fetching.ts";
import type { Node } from "#/server/member/assembly/node.ts";
import {
  RangeRequest_SortTarget as SortTarget,
  RangeRequestSchema,
  type RangeStreamResponse,
} from "#/server/lib/proto/gen/rpc_pb.js";
import { NodeStats } from "#/server/member/tasks/node-stats.ts";
import { Pins } from "#/server/lib/base/pins.ts";
import { ManualClock } from "#/test/support/time/manual-clock.ts";
import { bytes, TestMachine, text } from "#/test/support/storage/test-machine.ts";

const KEYS = Array.from({ length: 30 }, (_, index) => `k${String(index + 10)}`);

/**
 * Returns a state machine with values so large that two keys fill one chunk of the stream. Within each chunk, sorting
 * by any target other than the key reverses the key order.
 */
function filledMachine(): TestMachine {
  const member = new TestMachine();
  for (const [index, key] of KEYS.toReversed().entries()) {
    if (index % 2 === 1) member.put(key, "");
    member.put(key, String(index + 10).repeat(200_000));
  }
  return member;
}

function fakeNode(member: TestMachine, clock: ManualClock, pins: Pins, reservations: number[] = []): Node {
  const holdReads = () => ({
    release: pins.pin(),
    isBlockingOthers: () => pins.hasWaiters,
    run: async <T>(work: Fetching<T>) => member.run(work),
  });
  const components = {
    machine: member.machine,
    clock,
    stats: new NodeStats(),
    holdReads,
    read: (work: Fetching<unknown>) => member.run(work),
    reserveMemory: (_, size) => void reservations.push(size),
  };
  return { ...components, clusterId: 1n, selfId: 1n, raftStatus: { term: 2 } } as unknown as Node;
}

/** Opens a stream of all keys as root. The client consumes a message only when the test lets it. */
function openStream(init: MessageInitShape<typeof RangeRequestSchema> = {}, member = filledMachine()) {
  const [clock, pins] = [new ManualClock(), new Pins()];
  const node = fakeNode(member, clock, pins);
  const keys: string[] = [];
  let drained = Promise.withResolvers<void>();
  const call = {
    requests: [create(RangeRequestSchema, { key: bytes("k"), rangeEnd: bytes("l"), serializable: true, ...init })],
    isCancelled: false,
    metadata: () => undefined,
    peerCommonName: () => "root",
    send: ({ rangeResponse }: RangeStreamResponse) => {
      keys.push(...rangeResponse!.kvs.map(({ key }) => text(key)));
      return false;
    },
    drained: () => (drained = Promise.withResolvers()).promise,
  };
  const access = new Access({ node, tokens: { kind: "none" }, trustsCertificates: true });
  let outcome: string | undefined;
  rangeStream(node, access, call as never).then(
    () => (outcome = "ok"),
    (error: Error) => (outcome = error.message),
  );
  /** Advances the clock. Returns the stream's outcome, or undefined if it is still open. */
  const advanceClock = async (ms: number): Promise<string | undefined> => {
    await new Promise(setImmediate);
    clock.advance(ms);
    await new Promise(setImmediate);
    return outcome;
  };
  const readAll = async (msPerMessage = 0): Promise<string | undefined> => {
    while ((await advanceClock(msPerMessage)) === undefined) drained.resolve();
    return outcome;
  };
  return { pins, keys, wait: advanceClock, readAll };
}

test.each(["VERSION", "CREATE", "MOD", "VALUE"] as const)(
  "with sort target %s and no sort order, returns the keys in the order of Range",
  async (target) => {
    const [member, sortTarget] = [filledMachine(), SortTarget[target]];
    const stream = openStream({ sortTarget }, member);
    expect(await stream.readAll()).toBe("ok");
    const { kvs } = member.range({ key: bytes("k"), rangeEnd: bytes("l"), sortTarget });
    expect(stream.keys).toEqual(kvs.map(({ key }) => text(key)));
    expect(stream.keys).not.toEqual(KEYS);
  },
);

test("fails the stream and unpins its revision if the client reads nothing for 30 s", async () => {
  const stream = openStream();
  expect([await stream.wait(29_000), stream.pins.count]).toEqual([undefined, 1]);
  expect([await stream.wait(1000), stream.pins.count]).toEqual(["deadline-exceeded", 0]);
});

test("a slow reader may take longer than five minutes if no compaction is waiting", async () => {
  const stream = openStream();
  expect(await stream.readAll(29_000)).toBe("ok");
  expect(stream.keys).toEqual(KEYS);
});

test("a slow reader blocks a compaction for at most five minutes", async () => {
  const stream = openStream();
  await stream.wait(0);
  const compaction = stream.pins.waitForExistingPins();
  expect(await stream.readAll(29_000)).toBe("compacted");
  // The client consumes the eleventh message after 319 s.
  expect(stream.keys).toEqual(KEYS.slice(0, 22));
  await compaction;
});

test("a change to another role does not fail a stream", async () => {
  const member = filledMachine();
  member.apply({ authUserAdd: { name: "root", options: { noPassword: true } } });
  member.apply({ authUserGrantRole: { user: "root", role: "root" } });
  member.apply({ authEnable: {} });
  const stream = openStream({}, member);
  await stream.wait(0);
  expect(stream.keys).toHaveLength(2);
  member.apply({
    header: { username: "root", authRevision: BigInt(member.machine.auth.revision) },
    authRoleAdd: { name: "r" },
  });
  expect(await stream.readAll()).toBe("ok");
  expect(stream.keys).toEqual(KEYS);
});

test.each([
  ["one small key", { key: bytes("small"), rangeEnd: bytes("") }, 0, 4096],
  ["a count", { countOnly: true }, 0, 0],
  ["a page of one large key", { limit: 1n }, 800_000, 810_000],
  ["many chunks", {}, 4 * 2 ** 20, 4 * 2 ** 20],
])("a stream of %s reserves what its chunks need", async (_, init, min, max) => {
  const [member, reservations] = [filledMachine(), []];
  member.put("small", "value");
  const node = fakeNode(member, new ManualClock(), new Pins(), reservations);
  const request = create(RangeRequestSchema, { key: bytes("k"), rangeEnd: bytes("l"), serializable: true, ...init });
  await rangeStream(node, new Access({ node, tokens: { kind: "none" } }), { requests: [request], send: () => true });
  expect(reservations).toEqual([expect.toSatisfy((size) => size >= min && size <= max)]);
});
