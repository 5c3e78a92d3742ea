import { expect, test } from "vitest";
import type { NodeId } from "../../../../server/base/ids.ts";
import type { DataMismatch } from "../../../../server/ports/peer-handlers.ts";
import { PeerDataCheck, type PeerDataCheckOptions } from "../../../../server/transport/safeguards/peer-data-check.ts";
import { emptyLog } from "../../../support/peer-member.ts";

const ONE = 1n;
const TWO = 2n;

interface Side extends Partial<Omit<PeerDataCheckOptions, "hasLeader" | "logs" | "onRejoined">> {
  /** Whom it knows with which log. */
  readonly knows?: readonly (readonly [NodeId, string])[];
  readonly isLed?: boolean;
}

/** A founder without data, unless something else is said. */
function member(selfId: NodeId, { knows = [], isLed = false, ...side }: Side = {}) {
  const logs = new Map(knows);
  const joinedAgain: NodeId[] = [];
  const remembered: number[] = [];
  const data = new PeerDataCheck({
    selfId,
    dataOrigin: "empty",
    logId: `a${String(selfId)}`,
    incarnation: String(selfId),
    isKnown: () => true,
    onEntriesLost: () => undefined,
    comparison: { ...emptyLog, onRecordedIndex: (_, applied) => void remembered.push(applied) },
    ...side,
    hasLeader: () => isLed,
    onRejoined: (id) => void joinedAgain.push(id),
    logs: {
      bootstrapLogId: (id) => knows.find(([known]) => known === id)?.[1],
      appliedIndex: () => 7,
      recordAppliedIndex: () => undefined,
      logId: (id) => logs.get(id),
      recordLogId: (id, log) => void logs.set(id, log),
    },
  });
  return { data, logs, joinedAgain, remembered };
}

/** As they arrive: Node writes names in small letters. */
function sent(headers: Readonly<Record<string, string>>): Record<string, string> {
  return Object.fromEntries(Object.entries(headers).map(([name, value]) => [name.toLowerCase(), value]));
}

const JOINED: Side = { dataOrigin: undefined };
const WITH_OLD_DISK: Side = { knows: [[TWO, "dead"]] };

// What one finds in two's headers, and two in one's.
test.each<[string, Side, Side, DataMismatch | undefined, DataMismatch | undefined]>([
  ["founders that meet", {}, {}, undefined, undefined],
  ["one restored and one empty", { dataOrigin: "a" }, {}, "origin", "origin"],
  ["two that were restored from different snapshots", { dataOrigin: "a" }, { dataOrigin: "b" }, "origin", "origin"],
  ["a founder and one that joined", { dataOrigin: "a" }, JOINED, undefined, undefined],
  ["etcd's member, which says nothing", {}, { dataOrigin: undefined, logId: undefined }, undefined, undefined],
  ["known logs", { knows: [[TWO, "a2"]] }, { knows: [[ONE, "a1"]] }, undefined, undefined],
  ["two has lost its disk and founds again", WITH_OLD_DISK, {}, "peer-lost-disk", "self-lost-disk"],
  ["the same, and one has a leader", { ...WITH_OLD_DISK, isLed: true }, {}, "peer-lost-disk", "superseded"],
  ["the same, known to a member that joined", { ...WITH_OLD_DISK, ...JOINED }, {}, "peer-lost-disk", "self-lost-disk"],
  ["two has lost its disk and joined again", { ...WITH_OLD_DISK, isLed: true }, JOINED, undefined, "rejoin-pending"],
  [
    "two is back on its first disk after a start without it",
    {
      knows: [
        [TWO, "a2"],
        [TWO, "b2"],
      ],
      isLed: true,
    },
    {},
    undefined,
    "rejoin-pending",
  ],
  ["another member answers than was asked", { knows: [[3n, "a3"]] }, {}, undefined, undefined],
])("%s", (_, one, two, oneFinds, twoFinds) => {
  const [first, second] = [member(ONE, one).data, member(TWO, two).data];
  expect(first.findMismatch(sent(second.headersFor(ONE)))).toBe(oneFinds);
  expect(second.findMismatch(sent(first.headersFor(TWO)))).toBe(twoFinds);
});

test("a member's log is learned, also the new one of a member that joined again", () => {
  const { data, logs, joinedAgain } = member(ONE, WITH_OLD_DISK);
  const two = member(TWO, JOINED).data;
  for (let i = 0; i < 2; i++) data.recordPeer(TWO, sent(two.headersFor(ONE)));
  expect([logs.get(TWO), joinedAgain]).toEqual(["a2", [TWO]]);
  expect(two.findMismatch(sent(data.headersFor(TWO)))).toBeUndefined();
  data.recordPeer(3n, sent(member(3n).data.headersFor(ONE)));
  expect([logs.get(3n), joinedAgain]).toEqual(["a3", [TWO]]);
});

test("what another member says of its log is not taken for that of whom was asked", () => {
  const { data, logs } = member(ONE);
  data.recordPeer(TWO, sent(member(3n).data.headersFor(ONE)));
  expect(logs.size).toBe(0);
});

test.each(["", " ", "2", "x a", "2 ", "2 x", "2 a b", "22222222222222222 a", "2 22222222222222222"])(
  "a header %j is no log",
  (text) => {
    const { data, logs } = member(ONE, WITH_OLD_DISK);
    const headers = { "x-kvorum-data-origin": "empty", "x-kvorum-log": text, "x-kvorum-known-log": text };
    data.recordPeer(TWO, headers);
    expect([data.findMismatch(headers), logs.get(TWO)]).toEqual([undefined, "dead"]);
  },
);

test.each([
  ["of its log", "a2", [7]],
  ["unless the two do not hear each other", "dead", []],
])("a member is told what a peer remembers %s", (_, log, told) => {
  const { data, remembered } = member(TWO);
  data.checkPeer(ONE, sent(member(ONE, { knows: [[TWO, log]] }).data.headersFor(TWO)));
  expect(remembered).toEqual(told);
});

test("a second process is a twin only while the first is heard", () => {
  const { data } = member(ONE);
  const [first = {}, second = {}] = ["x", "y"].map((incarnation) =>
    sent(member(TWO, { incarnation }).data.headersFor(ONE)),
  );
  const stop = data.processes.trackResponder(TWO, first);
  expect([data.processes.isDuplicate(TWO, first), data.processes.isDuplicate(TWO, second)]).toEqual([false, true]);
  stop();
  expect(data.processes.isDuplicate(TWO, second)).toBe(false);
});

test("both sides keep apart when one of them finds two histories, until the other is a new process", () => {
  let isContradicted = true;
  const one = member(ONE, { comparison: { ...emptyLog, contradicts: () => isContradicted } }).data;
  const meet = (two: PeerDataCheck) => [
    one.checkPeer(TWO, sent(two.headersFor(ONE))),
    two.checkPeer(ONE, sent(one.headersFor(TWO))),
  ];
  expect(meet(member(TWO).data)).toEqual(["diverged", "diverged"]);
  isContradicted = false;
  expect(meet(member(TWO).data)).toEqual(["diverged", "diverged"]);
  expect(meet(member(TWO, { incarnation: "next" }).data)).toEqual([undefined, undefined]);
});

test("the log of each process is held against its acknowledgements once", () => {
  const setBack: NodeId[] = [];
  const { data } = member(ONE, {
    comparison: { ...emptyLog, onFirstContact: () => true },
    onEntriesLost: (id) => void setBack.push(id),
  });
  for (const incarnation of ["x", "x", "y"])
    data.checkPeer(TWO, sent(member(TWO, { incarnation }).data.headersFor(ONE)));
  expect(setBack).toEqual([TWO, TWO]);
});
