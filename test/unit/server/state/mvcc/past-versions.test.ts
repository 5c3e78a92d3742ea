import * as fc from "fast-check";
import { expect, test } from "vitest";
import { BLOCK_KEYS } from "#/server/state/mvcc/column-page.ts";
import { FIXED_PAST_BYTES, PastVersions } from "#/server/state/mvcc/past-versions.ts";

test.each([
  [0, 2 ** 32 - 1, 4],
  [1, 2 ** 32, 8],
])("packing the key in slot %i keeps its revision %i, in numbers of %i bytes", (slot, main, numberBytes) => {
  const source = new PastVersions();
  source.push(0, 2 ** 32 - 1, 0, 2, 1, 50);
  source.push(1, 2 ** 32, 0, 2, 1, 50);
  const packed = PastVersions.packed([source], Uint8Array.of(slot));
  expect(packed.get(0, 0)).toMatchObject({ main, createRevision: 2, version: 1, rowBytes: 50 });
  expect(packed.bytes).toBe(FIXED_PAST_BYTES + 5 * numberBytes);
});

const VERSION_BYTES = 20;
const capacityOf = (past) => (past.bytes - FIXED_PAST_BYTES) / VERSION_BYTES;

/** Returns a block in which slot `i` has `counts[i]` versions, which were added in turns. */
function pastWith(counts) {
  const past = new PastVersions();
  for (let main = 1; main <= Math.max(...counts); main++)
    for (const [slot, count] of counts.entries()) if (main <= count) past.push(slot, main, 0, 1, main, 50);
  return past;
}

test.each(["main", "createRevision", "version"])(
  "a %s beyond 32 bits stays exact, and widens only its key",
  (field) => {
    const past = pastWith([1]);
    const wide = { main: 3, createRevision: 2, version: 1, [field]: 2 ** 32 };
    past.push(1, wide.main, 0, wide.createRevision, wide.version, 50);
    expect([past.get(0, 0), past.get(1, 0)]).toMatchObject([{ main: 1 }, wide]);
    expect([past.needs64Bits(0), past.needs64Bits(1), past.bytesAs32Bit(1)]).toEqual([false, true, VERSION_BYTES]);
  },
);

test("every key keeps its history through growth, drops, copies and trims", async () => {
  const slot = fc.constantFrom(0, 1, 2, BLOCK_KEYS - 1);
  const step = fc.oneof(
    fc.record({ slot, pushes: fc.nat(40), leap: fc.constantFrom(1, 1, 1, 1, 2 ** 31) }),
    fc.record({ slot, drops: fc.nat(40) }),
    fc.constantFrom({ copy: "trim" }, { copy: "reverse" }, { copy: "pack" }),
  );
  const slots = Uint8Array.from({ length: BLOCK_KEYS }, (_, n) => n);
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 25, size: "max" }), (steps) => {
      let [past, model, main] = [new PastVersions(), Array.from(slots, () => []), 0];
      for (const each of steps) {
        for (let count = 0; count < each.pushes; count++) {
          main += count === 0 ? each.leap : 1;
          past.push(each.slot, main, main % 7, main % 11, main % 13, main % 17);
          model[each.slot].push([main, main % 7, main % 11, main % 13, main % 17]);
        }
        if (each.drops) past.dropOldest(each.slot, model[each.slot].splice(0, each.drops).length);
        if (each.copy === "trim") past = past.trimmed();
        if (each.copy === "pack") past = PastVersions.packed(Array(BLOCK_KEYS).fill(past), slots);
        if (each.copy === "reverse") [past, model] = [past.copySlots(slots.toReversed()), model.toReversed()];
        if (each.copy) expect(past === undefined).toBe(model.every(({ length }) => length === 0));
        past ??= new PastVersions();
      }
      expect(JSON.stringify(Array.from(slots, (n) => historyOf(past, n)))).toBe(JSON.stringify(model));
    }),
  );
});

function historyOf(past, slot) {
  return Array.from({ length: past.count(slot) }, (_, ordinal) => {
    const { main, sub, isTombstone, createRevision, version, rowBytes } = past.get(slot, ordinal);
    return [main, 2 * sub + Number(isTombstone), createRevision, version, rowBytes];
  });
}

test("a copy has space for each key's versions up to the next power of two, and no more", () => {
  const past = pastWith([1, 2, 3, 4, 5, 0]);
  expect([[0], [1], [2], [3], [4], [5, 4, 0]].map((slots) => capacityOf(past.copySlots(slots)))).toEqual([
    1, 2, 4, 4, 8, 9,
  ]);
});

test.each([
  [16, 8, 16],
  [17, 8, 8],
  [17, 4, 4],
  [17, 2, 17],
])("a trim of space for %i versions that holds %i leaves space for %i", (capacity, count, expected) => {
  const past = new PastVersions(capacity);
  for (let slot = 0; slot < count; slot++) past.push(slot, 2, 0, 2, 1, 50);
  expect(capacityOf(past.trimmed())).toBe(expected);
});

test("deleting all keys of a block takes space for exactly one version each", () => {
  expect(capacityOf(pastWith(Array(BLOCK_KEYS).fill(1)))).toBe(BLOCK_KEYS);
});

test("long histories take less than twice their space", () => {
  expect(capacityOf(pastWith(Array(BLOCK_KEYS).fill(128)))).toBeLessThan(2 * 128 * BLOCK_KEYS);
});

test("a discarded block frees its arrays at once", () => {
  const past = pastWith([3]);
  past.discard();
  expect([capacityOf(past), past.count(0)]).toEqual([0, undefined]);
});
