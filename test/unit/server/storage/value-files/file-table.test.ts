import * as fc from "fast-check";
import { expect, test } from "vitest";
import { FileTable } from "#/server/storage/value-files/file-table.ts";
import { MemoryStore } from "#/test/support/storage/memory-store.ts";

const sum = (numbers) => numbers.reduce((total, each) => total + each, 0);
const byNumber = (table) => table.files.toSorted((a, b) => a.number - b.number);

const change = fc.record({
  kind: fc.constantFrom("append", "append", "waste", "delete", "drop", "commit"),
  file: fc.constantFrom(1, 2, 2 ** 31),
  length: fc.integer({ min: 1, max: 2 ** 24 }),
  key: fc.nat(255),
});

/** Applies a change to the table and to the model, which lists each file's records. Returns the bytes that changed. */
function applyChange(table, model, { kind, file, length, key }) {
  const records = model.get(file) ?? [];
  const live = records.filter(({ isLive }) => isLive);
  if (kind === "append" || kind === "waste") {
    model.set(file, [...records, { length, isLive: kind === "append" }]);
    table.grow(file, length);
    if (kind === "waste") return 0;
    table.addLiveBytes(file, length);
    return length;
  }
  if (kind === "delete" && live.length > 0) {
    const record = Object.assign(live[key % live.length], { isLive: false });
    table.addLiveBytes(file, -record.length);
    return record.length;
  }
  if (kind !== "drop" || !model.delete(file)) return 0;
  table.remove(file);
  return sum(live.map((record) => record.length));
}

function expectedFile([number, records]) {
  return {
    number,
    sizeBytes: sum(records.map(({ length }) => length)),
    liveBytes: sum(records.map(({ length, isLive }) => (isLive ? length : 0))),
  };
}

test("the accounts equal the sums of the records, also after a restart", async () => {
  const property = fc.property(fc.array(change, { maxLength: 30, size: "max" }), async (changes) => {
    const [rows, table, model] = [new MemoryStore(), new FileTable(), new Map()];
    let changedBytes = 0;
    for (const each of [...changes, { kind: "commit" }]) {
      changedBytes += applyChange(table, model, each);
      if (each.kind === "commit") await rows.write(table.takeChanges(), { sync: true });
    }
    expect(table.changedBytes).toBe(changedBytes);
    const files = [...model].map(expectedFile).toSorted((a, b) => a.number - b.number);
    const [sizeBytes, liveBytes] = ["sizeBytes", "liveBytes"].map((field) => sum(files.map((file) => file[field])));
    for (const each of [table, await FileTable.load(rows)]) {
      expect(byNumber(each)).toEqual(files);
      expect([each.sizeBytes, each.garbageBytes]).toEqual([sizeBytes, sizeBytes - liveBytes]);
      expect(each.takeChanges()).toEqual([]);
    }
  });
  await fc.assert(property);
});
