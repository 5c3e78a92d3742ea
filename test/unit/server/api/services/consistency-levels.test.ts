import { create } from "@bufbuild/protobuf";
import { describe, expect, test } from "vitest";
import { DEFAULT_COMPATIBILITY } from "#/server/lib/base/compatibility.ts";
import { consistencyLevels, type ConsistencyLevel } from "#/server/api/services/consistency-levels.ts";
import { clientServices } from "#/server/api/services/services.ts";
import { DomainError } from "#/server/lib/base/domain-error.ts";
import type { Node } from "#/server/member/assembly/node.ts";
import type { BoundMethod, CallContext } from "#/server/lib/rpc/service.ts";
import { ManualClock } from "#/test/support/time/manual-clock.ts";
import { bytes, TestMachine } from "#/test/support/storage/test-machine.ts";
import { testRecorder } from "../activity/test-recorder.ts";

/**
 * Aborts a call as soon as the call waits for a consistency level, and records that level. A consistency level is what
 * an RPC waits for before it responds, such as a linearizable read or a committed log entry.
 */
class StoppedAtLevel extends DomainError {
  readonly level: ConsistencyLevel;

  constructor(level: ConsistencyLevel) {
    super("no-leader");
    this.level = level;
  }
}

/** Returns an object whose methods all reject with a `StoppedAtLevel` error for the given level. */
const stopAt = (level: ConsistencyLevel): object =>
  new Proxy({}, { get: () => () => Promise.reject(new StoppedAtLevel(level)) });

/** Returns a node that rejects every wait for a consistency level. */
function rejectingNode(): Node {
  const { machine } = new TestMachine();
  return {
    machine,
    clock: new ManualClock(),
    stats: { requests: { observe: () => undefined }, apply: { reportIfSlow: () => undefined } },
    selfId: 1n,
    clusterId: 2n,
    isLearner: false,
    config: { quotaBytes: 0 },
    raftStatus: { leader: 1n, term: 2, commitIndex: 3, appliedIndex: 3 },
    leadership: { leader: 1n },
    impairment: { onChange: () => undefined },
    checkQuota: () => undefined,
    linearizable: () => Promise.reject(new StoppedAtLevel("linearizable")),
    propose: () => Promise.reject(new StoppedAtLevel("log")),
    leases: stopAt("leader"),
    members: {
      list: () => machine.membership.members,
      ...memberChanges(),
      standby: { add: rejectChange, switchOver: rejectChange },
    },
    state: {
      hashing: {
        hash: () => Promise.resolve(1),
        hashKv: () => Promise.resolve({ hash: 1, revision: 1, compactRevision: 0 }),
      },
      defragmenter: { run: () => Promise.resolve() },
    },
    transferLeader: () => Promise.resolve(),
    read: (fetching: Generator<unknown, unknown>) => fetching.next().value,
    reserveMemory: () => undefined,
  } as unknown as Node;
}

const rejectChange = (): Promise<never> => Promise.reject(new StoppedAtLevel("log"));

function memberChanges(): Readonly<Record<string, () => Promise<never>>> {
  return {
    add: rejectChange,
    remove: rejectChange,
    update: rejectChange,
    promote: rejectChange,
    replace: rejectChange,
  };
}

const methods = clientServices(
  rejectingNode(),
  { maxTxnOps: 128, watchFragmentBytes: 1, watchProgressIntervalMs: 1, stopsOnDefragment: false },
  { hasher: { hash: () => Promise.resolve("") } as never, tokens: { kind: "simple" }, trustsCertificates: false },
  { activity: { recorder: testRecorder().recorder, connections: { accounts: new Set() } } },
);

const call: CallContext = {
  metadata: () => undefined,
  peerCommonName: () => undefined,
  isCancelled: false,
  onCancelled: () => undefined,
};

/** Valid requests for the RPCs that reject an empty request. */
const requests: Readonly<Record<string, Readonly<Record<string, unknown>>>> = {
  "/etcdserverpb.KV/Range": { key: bytes("k") },
  "/etcdserverpb.KV/Put": { key: bytes("k") },
  "/etcdserverpb.KV/DeleteRange": { key: bytes("k") },
  "/etcdserverpb.Cluster/MemberAdd": { peerURLs: ["http://a:1"] },
  "/kvorum.v1.Membership/Replace": { peerUrls: ["http://a:1"] },
  "/kvorum.v1.Membership/AddStandby": { peerUrls: ["http://a:1"] },
  "/etcdserverpb.Maintenance/Downgrade": { action: 2 },
};

async function observedLevel(method: BoundMethod): Promise<ConsistencyLevel | undefined> {
  if (method.kind !== "unary") return undefined;
  try {
    await method.handle(create(method.input, requests[method.path] ?? {}), call);
    return "own-state";
  } catch (error) {
    if (error instanceof StoppedAtLevel) return error.level;
    throw error;
  }
}

describe("the table of consistency levels", () => {
  test("the table lists exactly the RPCs that the server serves", () => {
    expect(Object.keys(consistencyLevels).toSorted()).toEqual(methods.map(({ path }) => path).toSorted());
  });

  const unary = methods.filter(({ kind, path }) => kind === "unary" && !/Lock|Election/.test(path));
  test.each(unary.map((method) => [method.path, method] as const))(
    "%s waits for the level that the table declares",
    async (path, method) => {
      const level = consistencyLevels[path as keyof typeof consistencyLevels];
      const request = create(method.input, requests[path] ?? {});
      expect(await observedLevel(method)).toBe(
        typeof level === "function" ? level(request as never, DEFAULT_COMPATIBILITY) : level,
      );
    },
  );
});
