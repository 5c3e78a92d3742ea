import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { dataFolder } from "#/server/member/data-dir/data-folder.ts";
import { writeDurableFile } from "#/server/storage/disk/durable-file.ts";
import { newDataFolder } from "#/server/member/data-dir/restore/replacement.ts";
import { formatOwnerFile, parseOwnerFile, type OwnerFile } from "#/server/member/data-dir/permits/owner-file.ts";
import { discardData, readVolume, writeOwnerFile } from "#/server/member/data-dir/permits/volume-files.ts";
import type { VolumeContents } from "#/server/member/data-dir/permits/volume-verdict.ts";
import type { Disk } from "#/server/lib/ports/disk.ts";
import { SimulatedDisk } from "#/test/support/storage/simulated-disk.ts";
import { JOIN_PERMIT, NEW_PERMIT, PREVIOUS_MEMBER } from "../permit-table.ts";
import { watchOrder } from "../watch-order.ts";

const folder = dataFolder("/data", undefined);
/**
 * An owner file records the permit, which is the operator's permission to start a member on the volume, and whether
 * that member has started.
 */
const GRANTED: OwnerFile = { state: "granted", permit: NEW_PERMIT };
const STARTED: OwnerFile = { state: "started", permit: NEW_PERMIT, member: PREVIOUS_MEMBER };

const text = fc.string({ minLength: 1 });
const id = fc.bigInt({ min: 1n, max: 2n ** 64n - 1n });
const common = fc.record({
  clusterUid: text,
  podName: text,
  podUid: text,
  token: text,
  initialCluster: fc.array(fc.record({ name: fc.string(), peerUrls: fc.array(text, { minLength: 1 }) }), {
    minLength: 1,
  }),
  issuedAt: fc.constantFrom("2026-01-01T00:00:00Z", "2026-11-21T14:38:00.123+01:00"),
});
const permit = fc.oneof(
  common.chain((fields) =>
    fc.constantFrom({ ...fields, mode: "New" as const }, { ...fields, mode: "Restore" as const }),
  ),
  fc.tuple(common, id, id).map(([fields, memberId, etcdClusterId]) => ({
    ...fields,
    mode: "Join" as const,
    memberId,
    etcdClusterId,
  })),
  fc.tuple(common, id, id, text).map(([fields, memberId, etcdClusterId, formerClusterUid]) => ({
    ...fields,
    mode: "Adopt" as const,
    memberId,
    etcdClusterId,
    formerClusterUid,
  })),
);
const member = fc.record({ selfId: id, clusterId: id });
const owner: fc.Arbitrary<OwnerFile> = fc.oneof(
  permit.map((issuedPermit) => ({ state: "granted" as const, permit: issuedPermit })),
  fc
    .tuple(permit, member)
    .map(([issuedPermit, before]) => ({ state: "granted" as const, permit: issuedPermit, before })),
  fc
    .tuple(permit, member)
    .map(([issuedPermit, identity]) => ({ state: "started" as const, permit: issuedPermit, member: identity })),
);

describe("an owner file", () => {
  test("an owner file survives a round trip through formatting and parsing", async () => {
    await fc.assert(
      fc.property(owner, (file) => {
        expect(parseOwnerFile(formatOwnerFile(file))).toEqual(file);
      }),
    );
  });

  test("an owner file is human-readable JSON, with IDs in hex", () => {
    expect(JSON.parse(formatOwnerFile({ ...STARTED, permit: JOIN_PERMIT }))).toMatchObject({
      format: 1,
      state: "started",
      memberId: "a",
      etcdClusterId: "c",
      permit: { mode: "Join", memberId: "b", etcdClusterId: "c", podUid: "p1" },
    });
  });

  const { format: _, ...rest } = JSON.parse(formatOwnerFile(STARTED)) as Record<string, unknown>;
  test.each([
    ["that is empty", "", "JSON"],
    ["that is not an object", "7", "not a JSON object"],
    ["without a format", JSON.stringify(rest), "the format field is missing"],
    ["from a newer release", JSON.stringify({ ...rest, format: 2 }), "written by a newer release"],
    ["with an unknown state", JSON.stringify({ ...rest, format: 1, state: "running" }), `unknown state "running"`],
    ["without a permit", JSON.stringify({ ...rest, format: 1, permit: undefined }), "the permit is not a JSON object"],
    ["with a member ID of 0", JSON.stringify({ ...rest, format: 1, memberId: "0" }), "memberId"],
  ])("an owner file %s is rejected", (_what, content, message) => {
    expect(() => parseOwnerFile(content)).toThrow(message);
  });
});

/** Runs `run` on a disk that fails every call from number `crashAt` on. Returns the number of calls. */
async function runUntilCrash(
  disk: SimulatedDisk,
  crashAt: number,
  run: (disk: Disk) => Promise<void>,
): Promise<number> {
  let calls = 0;
  disk.hook = () => {
    if (++calls >= crashAt) throw new Error("the process is dead");
  };
  await run(disk).catch(() => undefined);
  disk.hook = undefined;
  return calls;
}

async function freshDisk(): Promise<SimulatedDisk> {
  const disk = new SimulatedDisk();
  await disk.makeFolder("/data/member/wal");
  await disk.open("/data/member/wal/0000000000000000-0000000000000000.wal", "create");
  for (const path of ["/data/member/wal", "/data/member", "/data", "/"]) await disk.syncFolder(path);
  return disk;
}

function writeStarted(disk: Disk): Promise<void> {
  return writeOwnerFile(disk, folder, STARTED);
}

/** Writes a restore marker with this content, and returns how `readVolume` reads it. */
async function readMarker(content: string): Promise<VolumeContents["restored"]> {
  const disk = await freshDisk();
  const file = await disk.open("/data/restored.json", "create");
  await file.write([Buffer.from(content)], 0);
  return (await readVolume(disk, folder)).restored;
}

describe("the files on a volume", () => {
  test("a crash or power cut at any disk call leaves the old or the new owner file intact", async () => {
    const totalCalls = await runUntilCrash(await freshDisk(), Infinity, writeStarted);
    for (let crashAt = 1; crashAt <= totalCalls + 1; crashAt++) {
      for (const isPowerCut of [false, true]) {
        const disk = await freshDisk();
        await writeOwnerFile(disk, folder, GRANTED);
        await runUntilCrash(disk, crashAt, writeStarted);
        const { owner: found } = await readVolume(isPowerCut ? disk.cutPower() : disk, folder);
        const state = found.kind === "present" ? found.content.state : found.kind;
        expect(crashAt > totalCalls ? ["started"] : ["granted", "started"]).toContain(state);
      }
    }
  });

  test("a partial owner file from a crash does not corrupt the next one", async () => {
    const disk = await freshDisk();
    const file = await disk.open("/data/owner.json.new", "create");
    await file.write([new Uint8Array(100_000)], 0);
    await writeOwnerFile(disk, folder, GRANTED);
    expect((await readVolume(disk, folder)).owner).toEqual({ kind: "present", content: GRANTED });
  });

  test("complete, partial and missing member data are distinguished", async () => {
    const disk = await freshDisk();
    expect((await readVolume(disk, folder)).data).toBe("whole");
    await disk.remove("/data/member/wal");
    expect((await readVolume(disk, folder)).data).toBe("none");
    await disk.open("/data/member/format", "create");
    expect((await readVolume(disk, folder)).data).toBe("partial");
    await disk.remove("/data/member");
    expect((await readVolume(disk, folder)).data).toBe("none");
  });

  test("a valid restore marker is parsed, and an invalid one is reported as unreadable", async () => {
    expect(await readMarker(`{"clusterUid":"u","backup":"nightly","revision":7}`)).toEqual({
      kind: "present",
      content: { clusterUid: "u", backup: "nightly" },
    });
    expect(await readMarker(`{"clusterUid":"u"}`)).toMatchObject({ content: { backup: "an unnamed backup" } });
    for (const damaged of ["", "null", "{}", `{"clusterUid":7}`]) {
      expect(await readMarker(damaged)).toMatchObject({ kind: "unreadable" });
    }
  });

  test.each([
    ["a marker and a WAL", '{"clusterUid":"u","backup":"b"}', true, { clusterUid: "u", backup: "b" }],
    ["no WAL", '{"clusterUid":"u","backup":"b"}', false, undefined],
    ["an unreadable marker", "{", true, undefined],
  ])("an in-place restore is prepared only if its data is whole: it has %s", async (_, marker, hasWal, prepared) => {
    const [disk, root] = [await freshDisk(), newDataFolder("/data")];
    await disk.makeFolder(`${root}/member/snap`);
    if (hasWal) await disk.rename(folder.wal, `${root}/member/wal`);
    await writeDurableFile(disk, `${root}/restored.json`, marker);
    expect((await readVolume(disk, folder)).preparedRestore).toEqual(prepared);
  });

  test("discarded data stays deleted after a power cut, and the owner file remains", async () => {
    const disk = await freshDisk();
    await writeOwnerFile(disk, folder, GRANTED);
    await disk.open("/data/restored.json", "create");
    await disk.makeFolder("/data/member.restoring");
    const unordered = watchOrder(disk);
    await discardData(disk, folder);
    expect([unordered(), await disk.list("/data")]).toEqual([[], ["owner.json"]]);
    expect(await readVolume(disk.cutPower(), folder)).toEqual({
      owner: { kind: "present", content: GRANTED },
      restored: { kind: "absent" },
      data: "none",
    });
  });
});
