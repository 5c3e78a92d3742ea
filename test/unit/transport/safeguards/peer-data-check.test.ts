import { expect, test } from "vitest";
import type { NodeId } from "../../../../server/base/ids.ts";
import type { DataMismatch } from "../../../../server/ports/peer-handlers.ts";
import { PeerDataCheck, type PeerDataCheckOptions } from "../../../../server/transport/safeguards/peer-data-check.ts";
import { emptyLog } from "../../../support/peer-member.ts";

const ONE = 1n;
const TWO = 2n;

interface MemberSpec extends Partial<Omit<PeerDataCheckOptions, "hasLeader" | "logs" | "onRejoined">> {
  /** The log IDs that this member has recorded for its peers. */
  readonly knownLogs?: readonly (readonly [NodeId, string])[];
  readonly isLed?: boolean;
}

/** Creates a member. By default, it is an initial member that started without data. */
function createMember(selfId: NodeId, { knownLogs = [], isLed = false, ...overrides }: MemberSpec = {}) {
  const logs = new Map(knownLogs);
  const rejoined: NodeId[] = [];
  const recordedIndexes: number[] = [];
  const check = new PeerDataCheck({
    selfId,
    dataOrigin: "empty",
    logId: `a${String(selfId)}`,
    incarnation: String(selfId),
    isKnown: () => true,
    onEntriesLost: () => undefined,
    comparison: { ...emptyLog, onRecordedIndex: (_, applied) => void recordedIndexes.push(applied) },
    ...overrides,
    hasLeader: () => isLed,
    onRejoined: (id) => void rejoined.push(id),
    logs: {
      bootstrapLogId: (id) => knownLogs.find(([known]) => known === id)?.[1],
      appliedIndex: () => 7,
      recordAppliedIndex: () => undefined,
      logId: (id) => logs.get(id),
      recordLogId: (id, log) => void logs.set(id, log),
    },
  });
  return { check, logs, rejoined, recordedIndexes };
}

/** Returns headers as the receiver sees them: Node converts their names to lower case. */
function asReceived(headers: Readonly<Record<string, string>>): Record<string, string> {
  return Object.fromEntries(Object.entries(headers).map(([name, value]) => [name.toLowerCase(), value]));
}

const JOINED: MemberSpec = { dataOrigin: undefined };
const WITH_OLD_DISK: MemberSpec = { knownLogs: [[TWO, "dead"]] };

// Each row ends with the mismatch that member 1 finds in member 2's headers, and the one that member 2 finds in member
// 1's.
test.each<[string, MemberSpec, MemberSpec, DataMismatch | undefined, DataMismatch | undefined]>([
  ["founders that meet", {}, {}, undefined, undefined],
  ["one restored and one empty", { dataOrigin: "a" }, {}, "origin", "origin"],
  ["two that were restored from different snapshots", { dataOrigin: "a" }, { dataOrigin: "b" }, "origin", "origin"],
  ["a founder and one that joined", { dataOrigin: "a" }, JOINED, undefined, undefined],
  ["etcd's member, which says nothing", {}, { dataOrigin: undefined, logId: undefined }, undefined, undefined],
  ["known logs", { knownLogs: [[TWO, "a2"]] }, { knownLogs: [[ONE, "a1"]] }, undefined, undefined],
  ["two has lost its disk and founds again", WITH_OLD_DISK, {}, "peer-lost-disk", "self-lost-disk"],
  ["the same, and one has a leader", { ...WITH_OLD_DISK, isLed: true }, {}, "peer-lost-disk", "superseded"],
  ["the same, known to a member that joined", { ...WITH_OLD_DISK, ...JOINED }, {}, "peer-lost-disk", "self-lost-disk"],
  ["two has lost its disk and joined again", { ...WITH_OLD_DISK, isLed: true }, JOINED, undefined, "rejoin-pending"],
  [
    "two is back on its first disk after a start without it",
    {
      knownLogs: [
        [TWO, "a2"],
        [TWO, "b2"],
      ],
      isLed: true,
    },
    {},
    undefined,
    "rejoin-pending",
  ],
  ["another member answers than was asked", { knownLogs: [[3n, "a3"]] }, {}, undefined, undefined],
])("%s", (_, spec1, spec2, foundByMember1, foundByMember2) => {
  const [first, second] = [createMember(ONE, spec1).check, createMember(TWO, spec2).check];
  expect(first.findMismatch(asReceived(second.headersFor(ONE)))).toBe(foundByMember1);
  expect(second.findMismatch(asReceived(first.headersFor(TWO)))).toBe(foundByMember2);
});

test("a member's log is learned, also the new one of a member that joined again", () => {
  const { check, logs, rejoined } = createMember(ONE, WITH_OLD_DISK);
  const member2 = createMember(TWO, JOINED).check;
  for (let i = 0; i < 2; i++) check.recordPeer(TWO, asReceived(member2.headersFor(ONE)));
  expect([logs.get(TWO), rejoined]).toEqual(["a2", [TWO]]);
  expect(member2.findMismatch(asReceived(check.headersFor(TWO)))).toBeUndefined();
  check.recordPeer(3n, asReceived(createMember(3n).check.headersFor(ONE)));
  expect([logs.get(3n), rejoined]).toEqual(["a3", [TWO]]);
});

test("what another member says of its log is not taken for that of whom was asked", () => {
  const { check, logs } = createMember(ONE);
  check.recordPeer(TWO, asReceived(createMember(3n).check.headersFor(ONE)));
  expect(logs.size).toBe(0);
});

test.each(["", " ", "2", "x a", "2 ", "2 x", "2 a b", "22222222222222222 a", "2 22222222222222222"])(
  "a header %j is no log",
  (text) => {
    const { check, logs } = createMember(ONE, WITH_OLD_DISK);
    const headers = { "x-kvorum-data-origin": "empty", "x-kvorum-log": text, "x-kvorum-known-log": text };
    check.recordPeer(TWO, headers);
    expect([check.findMismatch(headers), logs.get(TWO)]).toEqual([undefined, "dead"]);
  },
);

test.each([
  ["of its log", "a2", [7]],
  ["unless the two do not hear each other", "dead", []],
])("a member is told what a peer remembers %s", (_, log, expected) => {
  const { check, recordedIndexes } = createMember(TWO);
  check.checkPeer(ONE, asReceived(createMember(ONE, { knownLogs: [[TWO, log]] }).check.headersFor(TWO)));
  expect(recordedIndexes).toEqual(expected);
});

test("a second process is a twin only while the first is heard", () => {
  const { check } = createMember(ONE);
  const [first = {}, second = {}] = ["x", "y"].map((incarnation) =>
    asReceived(createMember(TWO, { incarnation }).check.headersFor(ONE)),
  );
  const stop = check.processes.trackResponder(TWO, first);
  expect([check.processes.isDuplicate(TWO, first), check.processes.isDuplicate(TWO, second)]).toEqual([false, true]);
  stop();
  expect(check.processes.isDuplicate(TWO, second)).toBe(false);
});

test("both sides keep apart when one of them finds two histories, until the other is a new process", () => {
  let isContradicted = true;
  const member1 = createMember(ONE, { comparison: { ...emptyLog, contradicts: () => isContradicted } }).check;
  const exchangeHeaders = (member2: PeerDataCheck) => [
    member1.checkPeer(TWO, asReceived(member2.headersFor(ONE))),
    member2.checkPeer(ONE, asReceived(member1.headersFor(TWO))),
  ];
  expect(exchangeHeaders(createMember(TWO).check)).toEqual(["diverged", "diverged"]);
  isContradicted = false;
  expect(exchangeHeaders(createMember(TWO).check)).toEqual(["diverged", "diverged"]);
  expect(exchangeHeaders(createMember(TWO, { incarnation: "next" }).check)).toEqual([undefined, undefined]);
});

test("the log of each process is held against its acknowledgements once", () => {
  const peersWithLostEntries: NodeId[] = [];
  const { check } = createMember(ONE, {
    comparison: { ...emptyLog, onFirstContact: () => true },
    onEntriesLost: (id) => void peersWithLostEntries.push(id),
  });
  for (const incarnation of ["x", "x", "y"])
    check.checkPeer(TWO, asReceived(createMember(TWO, { incarnation }).check.headersFor(ONE)));
  expect(peersWithLostEntries).toEqual([TWO, TWO]);
});
