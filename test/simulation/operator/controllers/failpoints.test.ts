import { expect, test } from "vitest";
import { FAILPOINTS } from "#/operator/config/failpoints.ts";
import { RESTORE_WITH_USERS } from "./disasters/access-course.ts";
import { EVERY_KILL_POINT, runScenario, findDivergingKillPoints } from "./run-scenario.ts";
import { SCENARIOS } from "./scenarios.ts";
import { FINISH_TLS_TAKEOVER } from "./tls-source.ts";
import { CANCEL_FAILOVER, FAIL_OVER_IN_PLACE, MOVE_TO_STANDBY } from "./two-sites.ts";

/** The failpoints that at least one scenario has reached. */
const reached = new Set<string>();

for (const scenario of [
  ...SCENARIOS,
  RESTORE_WITH_USERS,
  FINISH_TLS_TAKEOVER,
  MOVE_TO_STANDBY,
  FAIL_OVER_IN_PLACE,
  CANCEL_FAILOVER,
]) {
  test(`${scenario.name}: reaches the same final state wherever the operator is killed`, EVERY_KILL_POINT, async () => {
    const baseline = await runScenario(scenario);
    for (const killPoint of baseline.killPoints) reached.add(killPoint.split(" ")[0] ?? "");
    expect(await findDivergingKillPoints(scenario, baseline)).toEqual([]);
    process.stdout.write(`${scenario.name}: killed at ${baseline.killPoints.length} points\n`);
  });
}

test("the scenarios reach every failpoint", () => {
  expect(Object.keys(FAILPOINTS).filter((name) => !reached.has(name))).toEqual([]);
});
