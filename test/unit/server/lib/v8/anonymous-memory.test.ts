import { expect, test } from "vitest";
import { parseAnonymousBytes } from "#/server/lib/v8/anonymous-memory.ts";

test.each([
  ["Linux", "VmRSS:\t    9000 kB\nRssAnon:\t    2000 kB\n", 2000],
  ["gVisor", "VmSize:\t50000 kB\nVmRSS:\t9000 kB\n", 9000],
])("finds the memory that counts on %s", (_, status, kib) => {
  expect(parseAnonymousBytes(status)).toBe(kib * 1024);
});
