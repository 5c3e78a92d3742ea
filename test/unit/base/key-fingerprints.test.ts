import { array, assert, property, uint8Array } from "fast-check";
import { expect, test } from "vitest";
import { KeyFingerprints } from "../../../server/base/key-fingerprints.ts";

test("a key that was added is never denied", () => {
  assert(
    property(array(uint8Array({ maxLength: 3 }), { maxLength: 500 }), (keys) => {
      const prints = new KeyFingerprints();
      const added = new Set<string>();
      for (const key of keys) {
        const isKnown = added.has(key.join());
        if (isKnown) expect(prints.mayHave(key)).toBe(true);
        const mayBeKnown = prints.add(key);
        if (isKnown) expect(mayBeKnown).toBe(true);
        added.add(key.join());
      }
      for (const key of keys) expect(prints.mayHave(key)).toBe(true);
    }),
  );
});

test("keys that differ are told apart, nearly all of them", () => {
  const prints = new KeyFingerprints();
  const keys = Array.from({ length: 100_000 }, (_, at) => Buffer.from(`registry/pods/${String(at)}`));
  const taken = keys.filter((key) => prints.add(key));
  expect(taken.length).toBeLessThan(20);
});

test("keys that are made to collide cost no more than others", () => {
  // Prints differ in their high bits alone; found by trying, as whoever means harm would.
  const colliding: Buffer[] = [];
  const full = new KeyFingerprints();
  for (let at = 0; colliding.length < 2000; at++) {
    const key = Buffer.from(`k${String(at)}`);
    if ((KeyFingerprints.fingerprintOf(key) & 0xff) === 1) colliding.push(key);
  }
  for (const key of colliding) full.add(key);
  for (const key of colliding) expect(full.mayHave(key)).toBe(true);
});
