import { expect, test } from "vitest";
import { writeDurableFile } from "#/server/storage/disk/durable-file.ts";
import { verifyData } from "#/server/member/data-dir/verify-data.ts";
import { DamageError } from "#/server/lib/ports/damage-error.ts";
import { put, stoppedMember } from "./stopped-member.ts";
import { watchOrder } from "./watch-order.ts";

const SEGMENT = "/old/member/wal/0000000000000000-0000000000000000.wal";
const STORE_STEP = { position: { part: "store", at: 0 }, bytes: 1, damage: [] };

/** Runs a pass. Returns the parts that it has read, and the files with damage. */
async function verify({ disk, folder, storeFolder, machine }, { failure, from } = {}) {
  const store = {
    async *verify() {
      yield STORE_STEP;
      if (failure) throw failure;
    },
  };
  const steps = [];
  const unordered = watchOrder(disk);
  const onStep = (step) => disk.hook("step", "").then(() => void steps.push(step));
  await verifyData({ disk, folder, replica: { store, storeFolder, machine: machine.machine }, from, onStep });
  expect(unordered()).toEqual([]);
  const parts = steps.filter(({ bytes }) => bytes > 0).map(({ position }) => position.part);
  return { parts: [...new Set(parts)], files: steps.flatMap(({ damage }) => damage.map(({ file }) => file)) };
}

test.each([
  ["its start", undefined, ["store", "wal"]],
  ["a position in the store", { part: "store", at: 5 }, ["store", "wal"]],
  ["a later segment", { part: "wal", at: 1 }, ["store"]],
])("a pass over intact data from %s finds nothing", async (_, from, parts) => {
  expect(await verify(await stoppedMember([put("a")]), { from })).toEqual({ parts, files: [] });
});

test("a pass goes on after damage, and reports the store, both marker files and the WAL", async () => {
  const member = await stoppedMember([put("a")]);
  const markers = [member.storeFolder, member.folder.wal].map((folder) => `${folder}/kvorum.json`);
  for (const path of markers) await writeDurableFile(member.disk, path, "damaged");
  await (await member.disk.open(SEGMENT, "existing")).write([Buffer.from("damaged")], 40);
  const failure = new DamageError("read", { file: "5.ldb", reason: "bad block" });
  expect((await verify(member, { failure })).files).toEqual(["5.ldb", ...markers, SEGMENT]);
});

test("a failure that proves no damage ends the pass", async () => {
  await expect(verify(await stoppedMember([]), { failure: new Error("EMFILE") })).rejects.toThrow("EMFILE");
});
