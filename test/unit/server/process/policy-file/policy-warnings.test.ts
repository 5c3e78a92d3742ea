import { expect, test } from "vitest";
import { PolicyWarnings } from "#/server/process/policy-file/policy-warnings.ts";
import { parsePolicy } from "#/server/state/policy/parse-policy.ts";
import { ManualClock } from "#/test/support/time/manual-clock.ts";

const QUOTA = parsePolicy({ limits: [{ eachUnder: "/", bytes: 1 }] });

function setUp(autoCompaction?: object) {
  const [clock, mvcc, logged] = [new ManualClock(), { compactRevision: -1 }, []];
  const node = { clock, config: { quotaBytes: 0, autoCompaction }, machine: { mvcc } };
  return { clock, mvcc, logged, warnings: new PolicyWarnings(node, { warn: (...line) => logged.push(line) }) };
}

test("quotas cause one warning until a client compacts, and another once it has stopped for an hour", () => {
  const { clock, mvcc, logged, warnings } = setUp();
  expect([warnings.checkCompaction(QUOTA), warnings.checkCompaction(QUOTA), logged.length]).toEqual([true, true, 1]);
  mvcc.compactRevision = 5;
  expect(warnings.checkCompaction(QUOTA)).toBe(false);
  clock.advance(3_600_001);
  expect([warnings.checkCompaction(QUOTA), logged.length]).toEqual([true, 2]);
});

test("automatic compaction, or a policy without quotas, causes no warning", () => {
  expect(setUp({ mode: "periodic" }).warnings.checkCompaction(QUOTA)).toBe(false);
  expect(setUp().warnings.checkCompaction(parsePolicy({ limits: [{ prefix: "/", watches: 1 }] }))).toBe(false);
});

test("the warning about backslashes names each limit and rule whose prefix has one", () => {
  const { logged, warnings } = setUp();
  const limits = [{ user: "DOMAIN\\ann" }, { eachUnder: "/b/\\xff/" }];
  warnings.checkPrefixes(parsePolicy({ limits, audit: { rules: [{ prefix: "\\x00", operations: ["Read"] }] } }));
  expect(logged).toEqual([[expect.any(String), { entries: ["limits[1]", "audit.rules[0]"] }]]);
});
