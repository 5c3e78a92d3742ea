import { expect, test } from "vitest";
import { memberJson } from "#/server/state/cluster/member-json.ts";
import type { Member } from "#/server/state/cluster/member.ts";
import { writeDurableFile } from "#/server/storage/disk/durable-file.ts";
import { ConfChangeTransition, ConfChangeType, EntryType, type Entry } from "#/server/lib/proto/raft-message.ts";
import { entryOfConfChange, leaveJointChange } from "#/server/consensus/raft/conf-change.ts";
import { decodeSnapFile, snapFileName } from "#/server/storage/snapshot/snap-file.ts";
import { readWal } from "#/server/storage/wal/wal-contents.ts";
import { ConversionHost, firstEntries, puts, VOTERS } from "./conversion-host.ts";

const LEAVE_JOINT = entryOfConfChange(leaveJointChange);
const [PUT] = puts(0, 0, 2) as [Entry];

function addLearner(fields: Partial<Member>): Entry {
  const member = { id: 4n, name: "", peerUrls: ["http://m4"], clientUrls: [], isLearner: true, replaces: undefined };
  const context = Buffer.from(memberJson({ ...member, ...fields }));
  return entryOfConfChange({ id: 0n, type: ConfChangeType.AddLearnerNode, nodeId: 4n, context });
}

const REMOVE_LEARNER = entryOfConfChange({ id: 0n, type: ConfChangeType.RemoveNode, nodeId: 4n, context: undefined });
const SWAP = entryOfConfChange({
  transition: ConfChangeTransition.JointImplicit,
  changes: [
    { type: ConfChangeType.AddNode, nodeId: 4n },
    { type: ConfChangeType.RemoveNode, nodeId: 3n },
  ],
  context: undefined,
});

/** Returns a Kvorum member that was killed with these entries, from index 5 on, only in its WAL. */
async function killedMember(committed: readonly Entry[], uncommitted: readonly Entry[] = []): Promise<ConversionHost> {
  const host = await ConversionHost.ofEtcd(firstEntries(), [
    { entries: firstEntries(), hardState: { term: 2, vote: 1n, commit: 4 } },
  ]);
  await host.toKvorum();
  const entries = [...committed, ...uncommitted].map((entry, i) => ({ ...entry, index: 5 + i, term: 2 }));
  const hardState = { term: 2, vote: 1n, commit: 4 + committed.length };
  await host.withKvorum(({ wal }) => wal.append({ entries, hardState, sync: true }));
  return host;
}

test("committed joint changes are applied, and etcd gets only the entries after them", async () => {
  const host = await killedMember([addLearner({ replaces: 3n }), PUT, SWAP, LEAVE_JOINT, PUT], [PUT]);
  await host.toEtcd();
  const confState = { ...VOTERS, voters: [1n, 2n, 4n] };
  const data = await host.etcdData();
  expect(data).toMatchObject({
    appliedIndex: 8,
    confState,
    hardState: { vote: 1n, commit: 9 },
    entries: ["9/2", "10/2"],
  });
  expect(data.rows.filter((row) => row.startsWith("key"))).toHaveLength(1);
  const types: number[] = [];
  await readWal(host.disk, host.folder.wal, (item) => item.kind === "entry" && types.push(item.entry.type));
  expect(types).toEqual([EntryType.Normal, EntryType.Normal]);
  const file = await host.disk.open(`${host.folder.snapshots}/${snapFileName({ term: 2, index: 8 })}`, "read");
  const snapshot = decodeSnapFile(await file.read(0, await file.size()));
  expect(snapshot.metadata).toEqual({ index: 8, term: 2, confState });
  expect(new TextDecoder().decode(snapshot.data)).toMatch(/\/0\/members\/4.*\/0\/removed_members\/3/);
});

test.each([
  ["a standby", addLearner({ isStandby: true })],
  ["a replacement", addLearner({ replaces: 3n })],
])("%s that was removed again does not block", async (_, addition) => {
  const host = await killedMember([addition, REMOVE_LEARNER]);
  await host.toEtcd();
  expect(await host.etcdData()).toMatchObject({ appliedIndex: 6, confState: VOTERS });
});

test.each([
  ["a standby", [addLearner({ isStandby: true })], [], /has a standby.*remove its members \(4\)/],
  ["a joint configuration", [addLearner({}), SWAP], [LEAVE_JOINT], /joint configuration.*start the member with Kvorum/],
  ["a replacement", [addLearner({ replaces: 3n })], [], /learner 4 is about to replace a voter.*promote or remove/],
  ["an uncommitted joint change", [addLearner({})], [SWAP], /entry 6 is a membership change.*start the member/],
  ["an uncommitted replacement", [], [addLearner({ replaces: 3n })], /entry 5 is a membership change/],
  [
    "an undecodable entry",
    [{ ...PUT, data: Uint8Array.of(0xff) }, addLearner({})],
    [],
    /crash on entry 5.*start the member/,
  ],
  ["an uncommitted standby", [], [addLearner({ isStandby: true })], /entry 5 is a membership change/],
])("a member with %s is refused, and Kvorum still has every entry", async (_, committed, uncommitted, reason) => {
  const host = await killedMember(committed, uncommitted);
  const [names, { entries, hardState }] = [await host.names(), await host.kvorumData()];
  await expect(host.toEtcd()).rejects.toThrow(reason);
  expect(await host.names()).toEqual(names);
  expect(await host.kvorumData()).toMatchObject({ entries, hardState });
});

test.each([
  ["removed.json", /reported that this member was removed/],
  ["diverged.json", /writes that its primary has lost/],
])("a member with %s is refused", async (name, reason) => {
  const host = await killedMember([]);
  await writeDurableFile(host.disk, `${host.folder.member}/${name}`, "{}");
  await expect(host.toEtcd()).rejects.toThrow(reason);
});

test("the member stays Kvorum's if its database would exceed the quota of the etcd that takes over", async () => {
  const host = await killedMember([PUT]);
  await expect(host.toEtcd({ quotaBytes: 1 })).rejects.toThrow("--quota-backend-bytes");
  expect((await host.kvorumData()).entries).toEqual(["5/2"]);
  expect(await host.toEtcd({ quotaBytes: 2 ** 30 })).toBe(true);
});
