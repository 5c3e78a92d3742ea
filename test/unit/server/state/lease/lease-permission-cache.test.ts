import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { LeasePermissionCache } from "#/server/state/lease/lease-permission-cache.ts";

/** Creates a permission check that records each key and rejects those that start with `x`. */
function recordingCheck() {
  const checkedKeys: string[] = [];
  const check = (key: string): void => {
    checkedKeys.push(key);
    if (key.startsWith("x")) throw new Error("refused");
  };
  return { checkedKeys, check };
}

describe("the check that a user may write all keys of a lease", () => {
  test("the check examines n keys for n puts, not n²", () => {
    const keys = new Set<string>();
    const cache = new LeasePermissionCache();
    const { checkedKeys, check } = recordingCheck();
    for (let i = 0; i < 1000; i++) {
      cache.check(keys, "alice", check);
      keys.add(`a${String(i)}`);
      cache.onAttached(`a${String(i)}`);
    }
    expect(checkedKeys.length).toBe(999);
  });

  test("a repeated check for a denied user examines only the key that caused the denial", () => {
    const keys = new Set([...Array.from({ length: 1000 }, (_, i) => `a${String(i)}`), "x"]);
    const cache = new LeasePermissionCache();
    const { checkedKeys, check } = recordingCheck();
    expect(() => cache.check(keys, "alice", check)).toThrow("refused");
    checkedKeys.length = 0;
    expect(() => cache.check(keys, "alice", check)).toThrow("refused");
    expect(checkedKeys).toEqual(["x"]);
  });

  test("a forbidden key is found among very many keys that were attached since the last check", () => {
    const [keys, cache, { check }] = [new Set(), new LeasePermissionCache(), recordingCheck()];
    cache.check(keys, "alice", check);
    for (const key of ["x", ...Array.from({ length: 20_000 }, (_, i) => `a${i}`)]) {
      keys.add(key);
      cache.onAttached(key);
    }
    expect(() => cache.check(keys, "alice", check)).toThrow("refused");
  });

  test("the cached check agrees with a check of all keys after any sequence of attachments and detachments", async () => {
    const step = fc.record({
      what: fc.constantFrom("attach", "detach", "check"),
      key: fc.constantFrom("a1", "a2", "a3", "x1", "x2"),
      user: fc.constantFrom(...Array.from({ length: 10 }, (_, i) => `user${String(i)}`)),
    });
    await fc.assert(
      fc.property(fc.array(step, { maxLength: 60 }), (steps) => {
        const keys = new Set<string>();
        const cache = new LeasePermissionCache();
        const { check } = recordingCheck();
        for (const { what, key, user } of steps) {
          if (what === "detach") keys.delete(key);
          else if (what === "attach") {
            keys.add(key);
            cache.onAttached(key);
          } else if ([...keys].some((name) => name.startsWith("x"))) {
            expect(() => cache.check(keys, user, check)).toThrow("refused");
          } else cache.check(keys, user, check);
        }
      }),
    );
  });
});
