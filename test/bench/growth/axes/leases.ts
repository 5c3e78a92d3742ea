import { setTimeout as sleep } from "node:timers/promises";
import { seriesValue } from "../../../../operator/types/metrics-text.ts";
import { must } from "../../../../server/base/assert.ts";
import type { ClusterMember } from "../../../support/members/cluster.ts";
import { processCpuSeconds } from "../../../support/processes/process-stats.ts";
import { FIXED_BYTES } from "../../shared/disk.ts";
import type { Figures } from "../../shared/driver.ts";
import { measureLoad, measureMaintenance, measureMemory, sequence } from "../../shared/measurements.ts";
import { loadCurves, memoryCurve, type Axis } from "../axis.ts";
import { CLIENTS, type Trial } from "../trial.ts";

/** The maximum rate at which etcd and Kvorum revoke expired leases. */
const REVOKES_PER_SECOND = 1000;
const SPARE_BACKLOG_SECONDS = 4;
const DISK_BYTES_PER_LEASE = 512;
/**
 * A safety factor. The time allowed for granting the expiring leases is this multiple of the expected time, plus the
 * minimum TTL.
 */
const GRANT_MARGIN = 1.3;
const MIN_TTL_SECONDS = 2;
/** The writer starts this long before the first lease expires. */
const WRITER_LEAD_SECONDS = 1;

/**
 * The benchmark that increases the number of leases. At each measured number, called a point, it also lets many leases
 * expire at once.
 */
export const LEASES: Axis = {
  name: "leases",
  unit: "leases",
  method:
    "One member is given more long-lived leases without keys at each point. Additional leases then expire within one second: " +
    "a tenth as many, but enough for revocation to last through the measurement. Both servers limit the rate of revocation. " +
    "A single client writes while the expiry starts. The rate and CPU cost of revocation are then measured without any client.",
  defaultPoints: () => [10_000, 100_000, 1_000_000],
  minPoint: 1,
  curves: [
    ...loadCurves("grant"),
    memoryCurve("grant"),
    ...loadCurves("renewal"),
    { step: "expiry", figure: "leases", title: "leases that expire together", isDetail: true },
    { step: "expiry", figure: "perSecond", title: "per second" },
    { step: "expiry", figure: "cpuMicros", title: "server CPU, µs" },
    { step: "expiry", figure: "longestWaitMs", title: "writer's longest wait, ms" },
    { step: "no expiry", figure: "longestWaitMs", title: "writer's longest wait, ms" },
  ],
  diskBytes: (leases) => FIXED_BYTES + leases * DISK_BYTES_PER_LEASE,
  async start(trial) {
    const member = (await trial.freshCluster()).member(0);
    return async (leases, previous) => {
      // Revoke the leases that remain from the previous point's expiry. Revoking is slow on etcd, so it is done here
      // and never after the last point.
      if (previous > 0) await trial.run("revoke the rest", () => revokeExpiring(trial, member, previous));
      const driver = trial.driver({ keys: leases }, { flags: { from: previous } });
      const granted = await trial.measure("grant", () =>
        sequence(measureLoad("grant", CLIENTS), measureMemory)(member, driver),
      );
      await trial.measureAll(member, driver, {
        renewal: measureLoad("renew", CLIENTS),
        "no expiry": measureMaintenance("lone-writer"),
      });
      await trial.measure("expiry", () => measureMassExpiry(trial, member, leases, must(granted["warmPerSecond"])));
    };
  },
};

async function measureMassExpiry(
  trial: Trial,
  member: ClusterMember,
  existingLeases: number,
  grantsPerSecond: number,
): Promise<Figures> {
  const { seconds } = trial.options;
  const writerSeconds = WRITER_LEAD_SECONDS + seconds;
  const leases = expiringLeaseCount(existingLeases, seconds);
  const grantSeconds = MIN_TTL_SECONDS + (GRANT_MARGIN * leases) / grantsPerSecond;
  const grantDriver = trial.driver(
    { keys: existingLeases + leases, seconds: grantSeconds },
    { flags: { from: existingLeases } },
  );
  const { expiryAtMs } = await grantDriver(member.clientUrl, "grant-expiring", CLIENTS);
  const msUntilExpiry = must(expiryAtMs) - Date.now();
  if (msUntilExpiry < 0) {
    console.log("  leases expired before all were granted; repeating with twice the time");
    await revokeExpiring(trial, member, existingLeases);
    return measureMassExpiry(trial, member, existingLeases, grantsPerSecond / 2);
  }
  await sleep(Math.max(0, msUntilExpiry - WRITER_LEAD_SECONDS * 1000));
  const { longestWaitMs } = await measureMaintenance("lone-writer")(member, trial.driver({ seconds: writerSeconds }));
  const cost = await measureExpiryCost(member, seconds);
  return { leases, longestWaitMs: must(longestWaitMs), ...cost };
}

/**
 * Returns the number of leases that must expire together. The server must still be revoking them when both timed steps
 * end.
 */
function expiringLeaseCount(existingLeases: number, seconds: number): number {
  return Math.max(Math.ceil(existingLeases / 10), (2 * seconds + SPARE_BACKLOG_SECONDS) * REVOKES_PER_SECOND);
}

function revokeExpiring(trial: Trial, member: ClusterMember, existingLeases: number): Promise<Figures> {
  const keys = existingLeases + expiringLeaseCount(existingLeases, trial.options.seconds);
  return trial.driver({ keys }, { flags: { from: existingLeases } })(member.clientUrl, "revoke", CLIENTS);
}

async function measureExpiryCost(member: ClusterMember, seconds: number): Promise<Figures> {
  const revokedBefore = await revokedLeaseCount(member);
  const [startMs, startCpuSeconds] = [performance.now(), processCpuSeconds(member.pid)];
  await sleep(seconds * 1000);
  const cpuSeconds = processCpuSeconds(member.pid) - startCpuSeconds;
  const revoked = (await revokedLeaseCount(member)) - revokedBefore;
  if (revoked === 0) throw new Error(`the member revoked no expired lease in ${String(seconds)} s`);
  return { perSecond: (revoked * 1000) / (performance.now() - startMs), cpuMicros: (cpuSeconds * 1e6) / revoked };
}

async function revokedLeaseCount(member: ClusterMember): Promise<number> {
  const metrics = await (await fetch(`${member.clientUrl}/metrics`)).text();
  return must(seriesValue(metrics, "etcd_debugging_lease_revoked_total"));
}
