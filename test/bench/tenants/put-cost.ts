import type { Verdicts } from "#/test/support/harness/verdicts.ts";
import type { ClusterMember } from "#/test/support/members/cluster.ts";
import { metricFamilies } from "#/test/support/metrics/metric-families.ts";
import { CpuMeter } from "../shared/cpu-meter.ts";
import { driverFor, type Figures } from "../shared/driver.ts";
import { waitUntilIdle, type IdleWait } from "../shared/settle.ts";
import type { Sample } from "../shared/summary.ts";
import { supervise } from "../shared/supervise.ts";
import type { Options } from "./options.ts";
import { startMember, type PolicyContender } from "./start-member.ts";

export const PUTS = { tenants: 1000, valueBytes: 256, clients: 100 };
export const NO_POLICY = "without a policy";
export const QUOTAS = "1,000 tenants under quotas";
export const AUDITED = "every write audited";

/** V8 discards compiled code when the first connections close, so a member warms up twice. */
const WARM_UP_SECONDS = [1, 3];
/** The work after the last response counts toward a member's turn. */
const AFTER_TURN: IdleWait = { windowMs: 100, timeoutMs: 3000 };

/** Returns the servers whose CPU time is compared. */
export function costContenders({ kvorum, before }: Options): readonly PolicyContender[] {
  return [
    ...(before ? [before] : []),
    { ...kvorum, label: NO_POLICY },
    { ...kvorum, label: QUOTAS, policy: { limits: [{ eachUnder: "/tenants/", bytes: "1Mi", keys: 1000 }] } },
    { ...kvorum, label: AUDITED, policy: { audit: { rules: [{ operations: ["Write"] }] } } },
  ];
}

/**
 * Starts all servers, and yields one sample for each in every round. The servers run at the same time, because the speed
 * of a shared machine changes from second to second by far more than they differ.
 */
export async function* measurePutCost(program: string, options: Options, verdicts: Verdicts): AsyncGenerator<Sample> {
  await using cleanUp = new AsyncDisposableStack();
  const turns = [];
  for (const server of costContenders(options)) {
    const member = await startMember(server, cleanUp);
    const put = (seconds: number) =>
      supervise(`puts, ${server.label}`, [member], () => runPuts(member, program, seconds));
    if (!options.isTrial) for (const seconds of WARM_UP_SECONDS) await put(seconds);
    turns.push({ server, member, put });
  }
  for (let round = 1; round <= options.cpuRounds; round++) {
    const samples = turns.map(async ({ server, put }) => ({
      round,
      server: server.label,
      step: "put",
      figures: await put(options.cpuSeconds),
    }));
    yield* await Promise.all(samples);
  }
  for (const { server, member } of turns) if (server.label === AUDITED) await checkAudit(member, verdicts);
}

async function runPuts(member: ClusterMember, program: string, seconds: number): Promise<Figures> {
  const driver = driverFor(program, { keys: PUTS.tenants, valueBytes: PUTS.valueBytes, seconds });
  const meter = new CpuMeter([member]);
  const { operations = Number.NaN, perSecond = Number.NaN } = await driver(
    member.clientUrl,
    "tenant-put",
    PUTS.clients,
  );
  await waitUntilIdle([member], AFTER_TURN);
  return { perSecond, ...meter.perOperation(operations) };
}

/** Checks that the member has written audit lines and dropped none. Otherwise its CPU time would be too low. */
async function checkAudit(member: ClusterMember, verdicts: Verdicts): Promise<void> {
  const families = metricFamilies(await (await fetch(`${member.clientUrl}/metrics`)).text());
  const [written = 0, dropped = 0] = ["kvorum_audit_lines_total", "kvorum_audit_dropped_lines_total"].map(
    (name) => families.get(name)?.samples[0]?.value,
  );
  verdicts.check(
    written > 0 && dropped === 0,
    `the audited member wrote ${String(written)} lines and dropped ${String(dropped)}`,
  );
}
