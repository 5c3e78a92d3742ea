import * as fc from "fast-check";
import { expect, test } from "vitest";
import { narrowAccount } from "#/operator/plan/user/narrow-account.ts";

const KEYS = ["00", "61", "6100", "6161", "62", "6200", "63"];
const permission = fc
  .record({
    access: fc.constantFrom("Read", "Write", "ReadWrite"),
    key: fc.constantFrom(...KEYS),
    rangeEnd: fc.constantFrom("", ...KEYS),
  })
  .filter(({ key, rangeEnd }) => rangeEnd === "" || rangeEnd === "00" || key < rangeEnd);
const permissions = fc.uniqueArray(permission, { maxLength: 4, selector: ({ key, rangeEnd }) => `${key}-${rangeEnd}` });

function allows(granted, action, key) {
  const covers = (own) =>
    own.rangeEnd === "" ? own.key === key : own.key <= key && (own.rangeEnd === "00" || key < own.rangeEnd);
  return granted.some((own) => own.access.includes(action) && covers(own));
}

test("a narrowed account allows exactly what both the account and the limit allow", async () => {
  const property = fc.property(permissions, permissions, (held, limit) => {
    const narrowed = narrowAccount({ permissions: held, roles: [] }, { permissions: limit, roles: [] }).permissions;
    for (const key of [...KEYS, "610000", "6162", "64"])
      for (const action of ["Read", "Write"])
        expect(allows(narrowed, action, key)).toBe(allows(held, action, key) && allows(limit, action, key));
  });
  await fc.assert(property, { numRuns: 2000 });
});

test("an account within the limit stays as it is, and loses the roles beyond it", async () => {
  const property = fc.property(permissions, (held) => {
    const narrowed = narrowAccount(
      { permissions: held, roles: ["a", "own"] },
      { permissions: held, roles: ["own", "b"] },
    );
    expect(narrowed).toEqual({ permissions: held, roles: ["own"] });
  });
  await fc.assert(property);
});
