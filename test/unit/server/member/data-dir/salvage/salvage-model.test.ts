import * as fc from "fast-check";
import { expect, test } from "vitest";
import { EMPTY_ORIGIN } from "#/server/member/data-dir/safeguards/data-origin.ts";
import { text } from "#/test/support/storage/test-machine.ts";
import { compact, grant, hasValue, put, remove, revoke, SAVE_INDEX, txn } from "../stopped-member.ts";
import { damagedMember, erase, flipKey, revisions, salvageMember, spoilValue } from "./damaged-member.ts";

const anyKey = fc.constantFrom("a", "b", "c", "d", "e");
const anyValue = fc.constantFrom("one", "two");
const anyRevision = fc.integer({ min: 2, max: 9 });
const anyPut = fc.tuple(anyKey, anyValue, fc.constantFrom(0n, 0n, 1n)).map((fields) => put(...fields));
const anyRequest = fc.oneof(
  { weight: 6, arbitrary: anyPut },
  fc.tuple(anyKey, fc.constantFrom("", "", "d")).map((range) => remove(...range)),
  fc.tuple(anyKey, anyValue, anyPut, anyKey).map(([a, b, c, d]) => txn([hasValue(a, b)], [c], [remove(d)])),
  fc.uniqueArray(anyKey, { minLength: 2 }).map((keys) =>
    txn(
      [],
      keys.map((key) => put(key, "many")),
    ),
  ),
  fc.constantFrom(grant(1n), revoke(1n)),
);
const anyStep = fc.oneof({ weight: 7, arbitrary: anyRequest }, fc.constant(SAVE_INDEX), anyRevision.map(compact));
const anyCase = fc.record({
  stored: fc.array(anyStep, { minLength: 6, maxLength: 14 }).map((steps) => [grant(1n), ...steps]),
  logged: fc.array(anyRequest, { maxLength: 4 }),
  records: fc.dictionary(
    fc.tuple(anyRevision, fc.constantFrom("", "", ".1")).map((parts) => parts.join("")),
    fc.constantFrom(spoilValue, erase, flipKey(1), flipKey(2)),
    { maxKeys: 3 },
  ),
  lost: fc.array(
    anyRevision.map((main) => revisions(main, main + (main % 2))),
    { maxLength: 1 },
  ),
  origin: fc.constantFrom(undefined, undefined, undefined, EMPTY_ORIGIN),
});

function currentRecords(machine) {
  const { kvs } = machine.range({ key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) });
  return new Map(
    kvs.map((kv) => [text(kv.key), [text(kv.value), kv.createRevision, kv.modRevision, kv.version, kv.lease]]),
  );
}

test("after any damage, a salvage keeps only current records, reports each missing key, and reuses no revision", async () => {
  await fc.assert(
    fc.property(anyCase, async (setup) => {
      const member = await damagedMember(setup);
      const { report, machine, revision } = await salvageMember(member);
      const [expected, kept] = [currentRecords(member.machine), currentRecords(machine)];
      const reported = report.dropped.filter(({ kind }) => kind !== "replaced").map(({ key }) => key);
      for (const [key, record] of kept) {
        expect(record, key).toEqual(expected.get(key));
        expect(reported).not.toContain(key);
      }
      const unreported = [...expected.keys()].filter((key) => !kept.has(key) && !reported.includes(key));
      const hasUnknownKeys = report.dropped.some(({ kind }) => kind === "unknown");
      if (!hasUnknownKeys) expect(unreported).toEqual([]);
      if (setup.origin === EMPTY_ORIGIN) expect(hasUnknownKeys).toBe(false);
      expect(revision).toBeGreaterThanOrEqual(member.machine.machine.mvcc.currentRevision);
    }),
    { numRuns: 150 },
  );
});
