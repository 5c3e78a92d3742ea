import { expect, test } from "vitest";
import type { NodeId } from "#/server/lib/base/ids.ts";
import type { DataMismatch } from "#/server/lib/ports/peer-handlers.ts";
import { PeerDataCheck, type PeerDataCheckOptions } from "#/server/consensus/transport/safeguards/peer-data-check.ts";
import { emptyLog } from "#/test/support/network/peer-member.ts";

const MEMBER_1 = 1n;
const MEMBER_2 = 2n;

interface MemberSpec extends Partial<Omit<PeerDataCheckOptions, "hasLeader" | "logs" | "onRejoined">> {
  /** The log IDs that this member has recorded for its peers. */
  readonly knownLogs?: readonly (readonly [NodeId, string])[];
  readonly isLed?: boolean;
}

/**
 * Creates a member with its data check, which compares the headers that peers exchange. The data origin identifies the
 * data that the cluster started with. The log ID identifies a member's WAL, so it changes when the disk is lost. The
 * incarnation identifies a process. By default, the member is an initial member that started without data.
 */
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
    isStandby: () => false,
    onPeerProcess: () => undefined,
    comparison: { ...emptyLog, onRecordedIndex: (_, applied) => void recordedIndexes.push(applied) },
    ...overrides,
    hasLeader: () => isLed,
    onRejoined: (id) => void rejoined.push(id),
    logs: {
      bootstrapLogId: (id) => knownLogs.find(([known]) => known === id)?.[1],
      appliedIndex: () => 7,
      recordAppliedIndex: () => undefined,
      forgetRemoved: () => undefined,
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
const WITH_OLD_DISK: MemberSpec = { knownLogs: [[MEMBER_2, "dead"]] };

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
  [
    "members with matching log IDs",
    { knownLogs: [[MEMBER_2, "a2"]] },
    { knownLogs: [[MEMBER_1, "a1"]] },
    undefined,
    undefined,
  ],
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
    "member 2 runs on its first disk again after a start without that disk",
    {
      knownLogs: [
        [MEMBER_2, "a2"],
        [MEMBER_2, "b2"],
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
])("checks the headers for mismatches: %s", (_, spec1, spec2, foundByMember1, foundByMember2) => {
  const [first, second] = [createMember(MEMBER_1, spec1).check, createMember(MEMBER_2, spec2).check];
  expect(first.findMismatch(asReceived(second.headersFor(MEMBER_1)))).toBe(foundByMember1);
  expect(second.findMismatch(asReceived(first.headersFor(MEMBER_2)))).toBe(foundByMember2);
});

test("records a peer's log ID, including the new one of a peer that rejoined", () => {
  const { check, logs, rejoined } = createMember(MEMBER_1, WITH_OLD_DISK);
  const member2 = createMember(MEMBER_2, JOINED).check;
  for (let i = 0; i < 2; i++) check.recordPeer(MEMBER_2, asReceived(member2.headersFor(MEMBER_1)));
  expect([logs.get(MEMBER_2), rejoined]).toEqual(["a2", [MEMBER_2]]);
  expect(member2.findMismatch(asReceived(check.headersFor(MEMBER_2)))).toBeUndefined();
  check.recordPeer(3n, asReceived(createMember(3n).check.headersFor(MEMBER_1)));
  expect([logs.get(3n), rejoined]).toEqual(["a3", [MEMBER_2]]);
});

test("does not record a log ID from a member other than the one that was dialed", () => {
  const { check, logs } = createMember(MEMBER_1);
  check.recordPeer(MEMBER_2, asReceived(createMember(3n).check.headersFor(MEMBER_1)));
  expect(logs.size).toBe(0);
});

test.each(["", " ", "2", "x a", "2 ", "2 x", "2 a b", "22222222222222222 a", "2 22222222222222222"])(
  "ignores the malformed log header %j",
  (text) => {
    const { check, logs } = createMember(MEMBER_1, WITH_OLD_DISK);
    const headers = { "x-kvorum-data-origin": "empty", "x-kvorum-log": text, "x-kvorum-known-log": text };
    check.recordPeer(MEMBER_2, headers);
    expect([check.findMismatch(headers), logs.get(MEMBER_2)]).toEqual([undefined, "dead"]);
  },
);

test.each([
  ["if the log IDs match", "a2", [7]],
  ["unless the log IDs differ", "dead", []],
])("a member learns the applied index that a peer recorded for it, %s", (_, log, expected) => {
  const { check, recordedIndexes } = createMember(MEMBER_2);
  check.checkPeer(
    MEMBER_1,
    asReceived(createMember(MEMBER_1, { knownLogs: [[MEMBER_2, log]] }).check.headersFor(MEMBER_2)),
  );
  expect(recordedIndexes).toEqual(expected);
});

test("a second process with the same member ID is a duplicate only while the first is connected", () => {
  const { check } = createMember(MEMBER_1);
  const [first = {}, second = {}] = ["x", "y"].map((incarnation) =>
    asReceived(createMember(MEMBER_2, { incarnation }).check.headersFor(MEMBER_1)),
  );
  const stop = check.processes.trackResponder(MEMBER_2, first);
  expect([check.processes.isDuplicate(MEMBER_2, first), check.processes.isDuplicate(MEMBER_2, second)]).toEqual([
    false,
    true,
  ]);
  stop();
  expect(check.processes.isDuplicate(MEMBER_2, second)).toBe(false);
});

test("both members stay disconnected when one detects a diverged history, until the other restarts", () => {
  let isContradicted = true;
  const member1 = createMember(MEMBER_1, { comparison: { ...emptyLog, contradicts: () => isContradicted } }).check;
  const exchangeHeaders = (member2: PeerDataCheck) => [
    member1.checkPeer(MEMBER_2, asReceived(member2.headersFor(MEMBER_1))),
    member2.checkPeer(MEMBER_1, asReceived(member1.headersFor(MEMBER_2))),
  ];
  expect(exchangeHeaders(createMember(MEMBER_2).check)).toEqual(["diverged", "diverged"]);
  isContradicted = false;
  expect(exchangeHeaders(createMember(MEMBER_2).check)).toEqual(["diverged", "diverged"]);
  expect(exchangeHeaders(createMember(MEMBER_2, { incarnation: "next" }).check)).toEqual([undefined, undefined]);
});

test("checks once for each peer process whether the peer has lost entries that it acknowledged", () => {
  const peersWithLostEntries: NodeId[] = [];
  const { check } = createMember(MEMBER_1, {
    comparison: { ...emptyLog, onFirstContact: () => true },
    onEntriesLost: (id) => void peersWithLostEntries.push(id),
  });
  for (const incarnation of ["x", "x", "y"])
    check.checkPeer(MEMBER_2, asReceived(createMember(MEMBER_2, { incarnation }).check.headersFor(MEMBER_1)));
  expect(peersWithLostEntries).toEqual([MEMBER_2, MEMBER_2]);
});

test("each process of a peer is reported once, even if the peer is unknown, and a standby identifies itself", () => {
  const calls: unknown[] = [];
  const { check } = createMember(MEMBER_1, {
    isKnown: () => false,
    onPeerProcess: (peer) => void calls.push(peer),
    comparison: { ...emptyLog, onRecordedIndex: (_peer, _applied, isStandby) => void calls.push(isStandby) },
  });
  for (const incarnation of ["a", "a", "b"]) {
    const isStandby = () => incarnation === "b";
    const peer = createMember(MEMBER_2, { incarnation, isStandby, knownLogs: [[MEMBER_1, "a1"]] });
    check.checkPeer(MEMBER_2, asReceived(peer.check.headersFor(MEMBER_1)));
  }
  expect(calls).toEqual([MEMBER_2, false, false, MEMBER_2, true]);
});

test.each([
  ["intact", (text) => text, 2],
  ["missing", () => undefined, 0],
  ["partly malformed", (text) => text.replace("4:", "x:"), 1],
])("a peer's term starts reach the comparison if their header is %s", (_, change, count) => {
  const termStarts = [
    { index: 4, term: 2, fingerprint: 4_000_000_000 },
    { index: 90, term: 3, fingerprint: 0 },
  ];
  const sender = createMember(MEMBER_2, {
    comparison: { ...emptyLog, end: () => ({ ...emptyLog.end(), termStarts }) },
  });
  const headers = asReceived(sender.check.headersFor(MEMBER_1));
  const received = [];
  const comparison = { ...emptyLog, contradicts: (end) => void received.push(...end.termStarts) };
  const name = "x-kvorum-term-starts";
  createMember(MEMBER_1, { comparison }).check.checkPeer(MEMBER_2, { ...headers, [name]: change(headers[name]) });
  expect(received).toEqual(termStarts.slice(2 - count));
});
