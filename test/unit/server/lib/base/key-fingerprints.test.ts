import { array, assert, property, uint8Array } from "fast-check";
import { expect, test } from "vitest";
import { KeyFingerprints } from "#/server/lib/base/key-fingerprints.ts";

test("has no false negatives", async () => {
  await assert(
    property(array(uint8Array({ maxLength: 3 }), { maxLength: 500 }), (keys) => {
      const fingerprints = new KeyFingerprints();
      const added = new Set<string>();
      for (const key of keys) {
        const isKnown = added.has(key.join());
        if (isKnown) expect(fingerprints.mayHave(key)).toBe(true);
        const mayBeKnown = fingerprints.add(key);
        if (isKnown) expect(mayBeKnown).toBe(true);
        added.add(key.join());
      }
      for (const key of keys) expect(fingerprints.mayHave(key)).toBe(true);
    }),
  );
});

test("has few false positives for distinct keys", () => {
  const fingerprints = new KeyFingerprints();
  const keys = Array.from({ length: 100_000 }, (_, index) => Buffer.from(`registry/pods/${String(index)}`));
  const falsePositives = keys.filter((key) => fingerprints.add(key));
  expect(falsePositives.length).toBeLessThan(20);
});

test("still finds keys that were crafted to collide", () => {
  // Finds keys whose fingerprints have the same low byte by brute force, as an attacker would.
  const colliding: Buffer[] = [];
  const fingerprints = new KeyFingerprints();
  for (let index = 0; colliding.length < 2000; index++) {
    const key = Buffer.from(`k${String(index)}`);
    if ((KeyFingerprints.fingerprintOf(key) & 0xff) === 1) colliding.push(key);
  }
  for (const key of colliding) fingerprints.add(key);
  for (const key of colliding) expect(fingerprints.mayHave(key)).toBe(true);
});
