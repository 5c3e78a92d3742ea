import { expect, test } from "vitest";
import type { NodeId } from "../../../server/base/ids.ts";
import type { DataDifference } from "../../../server/ports/peer-handlers.ts";
import { PeerData, type PeerDataOptions } from "../../../server/transport/peer-data.ts";
import { emptyLog } from "../../support/peer-member.ts";

const ONE = 1n;
const TWO = 2n;

interface Side extends Partial<Omit<PeerDataOptions, "isLed" | "logs" | "onJoinedAgain">> {
  /** Whom it knows with which log. */
  readonly knows?: readonly (readonly [NodeId, string])[];
  readonly isLed?: boolean;
}

/** A founder without data, unless something else is said. */
function member(selfId: NodeId, { knows = [], isLed = false, ...side }: Side = {}) {
  const logs = new Map(knows);
  const joinedAgain: NodeId[] = [];
  const remembered: number[] = [];
  const data = new PeerData({
    selfId,
    dataOrigin: "empty",
    log: `a${String(selfId)}`,
    incarnation: String(selfId),
    isKnown: () => true,
    onSetBack: () => undefined,
    comparison: { ...emptyLog, onRemembered: (_, applied) => void remembered.push(applied) },
    ...side,
    isLed: () => isLed,
    onJoinedAgain: (id) => void joinedAgain.push(id),
    logs: {
      firstOf: (id) => knows.find(([known]) => known === id)?.[1],
      appliedBy: () => 7,
      learnApplied: () => undefined,
      of: (id) => logs.get(id),
      learn: (id, log) => void logs.set(id, log),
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
test.each<[string, Side, Side, DataDifference | undefined, DataDifference | undefined]>([
  ["founders that meet", {}, {}, undefined, undefined],
  ["one restored and one empty", { dataOrigin: "a" }, {}, "beginning", "beginning"],
  [
    "two that were restored from different snapshots",
    { dataOrigin: "a" },
    { dataOrigin: "b" },
    "beginning",
    "beginning",
  ],
  ["a founder and one that joined", { dataOrigin: "a" }, JOINED, undefined, undefined],
  ["etcd's member, which says nothing", {}, { dataOrigin: undefined, log: undefined }, undefined, undefined],
  ["known logs", { knows: [[TWO, "a2"]] }, { knows: [[ONE, "a1"]] }, undefined, undefined],
  ["two has lost its disk and founds again", WITH_OLD_DISK, {}, "their-disk", "our-disk"],
  ["the same, and one has a leader", { ...WITH_OLD_DISK, isLed: true }, {}, "their-disk", "outlived"],
  ["the same, known to a member that joined", { ...WITH_OLD_DISK, ...JOINED }, {}, "their-disk", "our-disk"],
  ["two has lost its disk and joined again", { ...WITH_OLD_DISK, isLed: true }, JOINED, undefined, "unlearned"],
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
    "unlearned",
  ],
  ["another member answers than was asked", { knows: [[3n, "a3"]] }, {}, undefined, undefined],
])("%s", (_, one, two, oneFinds, twoFinds) => {
  const [first, second] = [member(ONE, one).data, member(TWO, two).data];
  expect(first.differenceIn(sent(second.headersFor(ONE)))).toBe(oneFinds);
  expect(second.differenceIn(sent(first.headersFor(TWO)))).toBe(twoFinds);
});

test("a member's log is learned, also the new one of a member that joined again", () => {
  const { data, logs, joinedAgain } = member(ONE, WITH_OLD_DISK);
  const two = member(TWO, JOINED).data;
  for (let i = 0; i < 2; i++) data.learn(TWO, sent(two.headersFor(ONE)));
  expect([logs.get(TWO), joinedAgain]).toEqual(["a2", [TWO]]);
  expect(two.differenceIn(sent(data.headersFor(TWO)))).toBeUndefined();
  data.learn(3n, sent(member(3n).data.headersFor(ONE)));
  expect([logs.get(3n), joinedAgain]).toEqual(["a3", [TWO]]);
});

test("what another member says of its log is not taken for that of whom was asked", () => {
  const { data, logs } = member(ONE);
  data.learn(TWO, sent(member(3n).data.headersFor(ONE)));
  expect(logs.size).toBe(0);
});

test.each(["", " ", "2", "x a", "2 ", "2 x", "2 a b", "22222222222222222 a", "2 22222222222222222"])(
  "a header %j is no log",
  (text) => {
    const { data, logs } = member(ONE, WITH_OLD_DISK);
    const headers = { "x-kvorum-data-origin": "empty", "x-kvorum-log": text, "x-kvorum-known-log": text };
    data.learn(TWO, headers);
    expect([data.differenceIn(headers), logs.get(TWO)]).toEqual([undefined, "dead"]);
  },
);

test.each([
  ["of its log", "a2", [7]],
  ["unless the two do not hear each other", "dead", []],
])("a member is told what a peer remembers %s", (_, log, told) => {
  const { data, remembered } = member(TWO);
  data.meet(ONE, sent(member(ONE, { knows: [[TWO, log]] }).data.headersFor(TWO)));
  expect(remembered).toEqual(told);
});

test("a second process is a twin only while the first is heard", () => {
  const { data } = member(ONE);
  const [first = {}, second = {}] = ["x", "y"].map((incarnation) =>
    sent(member(TWO, { incarnation }).data.headersFor(ONE)),
  );
  const stop = data.processes.hear(TWO, first);
  expect([data.processes.isTwin(TWO, first), data.processes.isTwin(TWO, second)]).toEqual([false, true]);
  stop();
  expect(data.processes.isTwin(TWO, second)).toBe(false);
});

test("both sides keep apart when one of them finds two histories, until the other is a new process", () => {
  let isContradicted = true;
  const one = member(ONE, { comparison: { ...emptyLog, contradicts: () => isContradicted } }).data;
  const meet = (two: PeerData) => [one.meet(TWO, sent(two.headersFor(ONE))), two.meet(ONE, sent(one.headersFor(TWO)))];
  expect(meet(member(TWO).data)).toEqual(["history", "history"]);
  isContradicted = false;
  expect(meet(member(TWO).data)).toEqual(["history", "history"]);
  expect(meet(member(TWO, { incarnation: "next" }).data)).toEqual([undefined, undefined]);
});

test("the log of each process is held against its acknowledgements once", () => {
  const setBack: NodeId[] = [];
  const { data } = member(ONE, {
    comparison: { ...emptyLog, onMet: () => true },
    onSetBack: (id) => void setBack.push(id),
  });
  for (const incarnation of ["x", "x", "y"]) data.meet(TWO, sent(member(TWO, { incarnation }).data.headersFor(ONE)));
  expect(setBack).toEqual([TWO, TWO]);
});
