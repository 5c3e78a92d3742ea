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
  ["two initial members on first contact", {}, {}, undefined, undefined],
  ["a restored member and an empty member", { dataOrigin: "a" }, {}, "origin", "origin"],
  [
    "two members that were restored from different snapshots",
    { dataOrigin: "a" },
    { dataOrigin: "b" },
    "origin",
    "origin",
  ],
  ["an initial member and a member that joined", { dataOrigin: "a" }, JOINED, undefined, undefined],
  [
    "an etcd member, which reports no data origin or log ID",
    {},
    { dataOrigin: undefined, logId: undefined },
    undefined,
    undefined,
  ],
  ["members with matching log IDs", { knownLogs: [[TWO, "a2"]] }, { knownLogs: [[ONE, "a1"]] }, undefined, undefined],
  ["member 2 has lost its disk and bootstraps again", WITH_OLD_DISK, {}, "peer-lost-disk", "self-lost-disk"],
  [
    "member 2 bootstraps again while member 1 has a leader",
    { ...WITH_OLD_DISK, isLed: true },
    {},
    "peer-lost-disk",
    "superseded",
  ],
  [
    "member 2 bootstraps again, and member 1 is not an initial member",
    { ...WITH_OLD_DISK, ...JOINED },
    {},
    "peer-lost-disk",
    "self-lost-disk",
  ],
  ["member 2 has lost its disk and rejoined", { ...WITH_OLD_DISK, isLed: true }, JOINED, undefined, "rejoin-pending"],
  [
    "member 2 is back on its first disk after a start without it",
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
  [
    "the responding member is not the one whose log ID is recorded",
    { knownLogs: [[3n, "a3"]] },
    {},
    undefined,
    undefined,
  ],
])("%s", (_, spec1, spec2, foundByMember1, foundByMember2) => {
  const [first, second] = [createMember(ONE, spec1).check, createMember(TWO, spec2).check];
  expect(first.findMismatch(asReceived(second.headersFor(ONE)))).toBe(foundByMember1);
  expect(second.findMismatch(asReceived(first.headersFor(TWO)))).toBe(foundByMember2);
});

test("records a peer's log ID, including the new one of a peer that rejoined", () => {
  const { check, logs, rejoined } = createMember(ONE, WITH_OLD_DISK);
  const member2 = createMember(TWO, JOINED).check;
  for (let i = 0; i < 2; i++) check.recordPeer(TWO, asReceived(member2.headersFor(ONE)));
  expect([logs.get(TWO), rejoined]).toEqual(["a2", [TWO]]);
  expect(member2.findMismatch(asReceived(check.headersFor(TWO)))).toBeUndefined();
  check.recordPeer(3n, asReceived(createMember(3n).check.headersFor(ONE)));
  expect([logs.get(3n), rejoined]).toEqual(["a3", [TWO]]);
});

test("does not record a log ID from a member other than the one that was dialed", () => {
  const { check, logs } = createMember(ONE);
  check.recordPeer(TWO, asReceived(createMember(3n).check.headersFor(ONE)));
  expect(logs.size).toBe(0);
});

test.each(["", " ", "2", "x a", "2 ", "2 x", "2 a b", "22222222222222222 a", "2 22222222222222222"])(
  "ignores the malformed log header %j",
  (text) => {
    const { check, logs } = createMember(ONE, WITH_OLD_DISK);
    const headers = { "x-kvorum-data-origin": "empty", "x-kvorum-log": text, "x-kvorum-known-log": text };
    check.recordPeer(TWO, headers);
    expect([check.findMismatch(headers), logs.get(TWO)]).toEqual([undefined, "dead"]);
  },
);

test.each([
  ["if the log IDs match", "a2", [7]],
  ["unless the log IDs differ", "dead", []],
])("a member learns the applied index that a peer recorded for it, %s", (_, log, expected) => {
  const { check, recordedIndexes } = createMember(TWO);
  check.checkPeer(ONE, asReceived(createMember(ONE, { knownLogs: [[TWO, log]] }).check.headersFor(TWO)));
  expect(recordedIndexes).toEqual(expected);
});

test("a second process is a duplicate only while the first is connected", () => {
  const { check } = createMember(ONE);
  const [first = {}, second = {}] = ["x", "y"].map((incarnation) =>
    asReceived(createMember(TWO, { incarnation }).check.headersFor(ONE)),
  );
  const stop = check.processes.trackResponder(TWO, first);
  expect([check.processes.isDuplicate(TWO, first), check.processes.isDuplicate(TWO, second)]).toEqual([false, true]);
  stop();
  expect(check.processes.isDuplicate(TWO, second)).toBe(false);
});

test("both members stay disconnected when one detects a diverged history, until the other restarts", () => {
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

test("checks the log of each peer process against its acknowledgments once", () => {
  const peersWithLostEntries: NodeId[] = [];
  const { check } = createMember(ONE, {
    comparison: { ...emptyLog, onFirstContact: () => true },
    onEntriesLost: (id) => void peersWithLostEntries.push(id),
  });
  for (const incarnation of ["x", "x", "y"])
    check.checkPeer(TWO, asReceived(createMember(TWO, { incarnation }).check.headersFor(ONE)));
  expect(peersWithLostEntries).toEqual([TWO, TWO]);
});
