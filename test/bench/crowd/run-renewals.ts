import { setTimeout as sleep } from "node:timers/promises";
import { must } from "#/server/lib/base/assert.ts";
import { agreedLeader } from "#/test/support/members/leadership.ts";
import type { StepResult } from "../shared/comparison.ts";
import { CpuMeter } from "../shared/cpu-meter.ts";
import { perOperation } from "../shared/cpu-usage.ts";
import type { DriverSession } from "../shared/driver-session.ts";
import type { Figures } from "../shared/driver.ts";
import { supervise } from "../shared/supervise.ts";
import { formatNumber } from "../shared/table.ts";
import { PHASE_SECONDS, type Sizes } from "./sizes.ts";
import type { Testbed } from "./testbed.ts";

const SECONDS_BEFORE_STOP = 20;

/** Renews many leases through a follower, and then stops the leader. */
export async function* runRenewals(testbed: Testbed, sizes: Sizes): AsyncGenerator<StepResult> {
  const { members, leader, follower, otherFollower } = testbed;
  const driver = testbed.startDriver("renewals", [follower], { keys: sizes.leases, clients: sizes.leaseConnections });
  const step = `${formatNumber(sizes.leases)} leases through a follower`;
  yield { step, figures: await supervise(step, members, () => measureRenewals(testbed, driver)) };
  const figures = await supervise("the leader stops", [follower, otherFollower], async () => {
    await leader.stop();
    await sleep(PHASE_SECONDS * 1000);
    return await driver.run("losses");
  });
  yield { step: `${step}, after the leader stops`, figures };
}

async function measureRenewals({ members, leader, follower }: Testbed, driver: DriverSession): Promise<Figures> {
  await driver.run("grant");
  await driver.run("renewals");
  const meter = new CpuMeter([follower, leader]);
  await sleep(SECONDS_BEFORE_STOP * 1000);
  const renewals = must((await driver.run("renewals"))["operations"]);
  const usages = meter.read();
  const [followerMicros = Number.NaN, leaderMicros = Number.NaN] = usages.map(
    ({ seconds }) => (seconds * 1e6) / renewals,
  );
  const losses = await driver.run("losses");
  if ((await agreedLeader(members)) !== leader) throw new Error("the leader changed during the renewals");
  return {
    ...losses,
    ...perOperation(usages, renewals),
    renewalsPerSecond: renewals / SECONDS_BEFORE_STOP,
    followerMicros,
    leaderMicros,
    renewalMicros: followerMicros + leaderMicros,
  };
}
