import { setTimeout as sleep } from "node:timers/promises";
import { Lease } from "#/server/lib/proto/gen/rpc_pb.js";
import type { FaultMachines } from "#/test/support/faults/fault-machines.ts";
import type { ClusterMember } from "#/test/support/members/cluster.ts";
import { agreedLeader } from "#/test/support/members/leadership.ts";
import { GatewayProcess } from "#/test/support/network/gateway-process.ts";
import { CpuMeter } from "../shared/cpu-meter.ts";
import { perOperation } from "../shared/cpu-usage.ts";
import type { Figures } from "../shared/driver.ts";
import type { ClientKind } from "./client-kinds.ts";
import { ClientProgram } from "./client-program.ts";
import type { Fault } from "./fault-list.ts";
import { callsIn, failureCounts, historyFigures, type FaultFigures } from "./figures.ts";
import type { History } from "./history.ts";
import type { Options } from "./options.ts";
import { safetyViolations } from "./safety.ts";
import { storedKeys } from "./stored-keys.ts";
import { monotonicMs } from "./workload.ts";

/** How long the clients run before a fault, so that it does not measure their start. */
const WARM_UP_MS = 500;
/** A member that exits loses at most this much of its CPU time. */
const CPU_SAMPLE_EVERY_MS = 250;

/** A running cluster, which the faults of one round share. */
export interface Testbed {
  readonly machines: FaultMachines;
  readonly members: readonly ClusterMember[];
  readonly driverProgram: string;
}

/** What one kind of client has observed during one fault. */
export interface FaultResult {
  readonly client: ClientKind["name"];
  readonly figures: FaultFigures;
  /** The CPU time per call of all kinds of client together. */
  readonly cpu: Figures;
  readonly failures: Readonly<Record<string, number>>;
  readonly violations: readonly string[];
}

/** Starts new clients, causes the fault, repairs it, and waits until the members and the clients have recovered. */
export async function runFault(fault: Fault, testbed: Testbed, options: Options): Promise<readonly FaultResult[]> {
  const { machines, members, driverProgram } = testbed;
  const leader = await agreedLeader(members);
  const victim = fault.victim === "follower" ? members.find((member) => member !== leader)! : leader;
  const others = members.filter((member) => member !== victim);
  const endpoints = [victim, ...others].map(({ clientUrl }) => clientUrl);
  await using programs = new AsyncDisposableStack();
  const clients: { name: ClientKind["name"]; prefix: string; program: ClientProgram }[] = [];
  for (const { name, command, hasGateway } of options.clients) {
    if (name === "others" && fault.victim === "each") continue;
    const prefix = `/${fault.name}/${name}/`;
    const gateway = hasGateway && programs.use(await GatewayProcess.probing(options.gateway, endpoints));
    const program = new ClientProgram(name, command(driverProgram, prefix, gateway ? [gateway.url()] : endpoints));
    clients.push({ name, prefix, program: programs.use(program) });
  }
  const pass = (timeMs: number): Promise<unknown> => Promise.all(clients.map(({ program }) => program.pass(timeMs)));
  await pass(monotonicMs());
  await sleep(WARM_UP_MS);
  if ((await agreedLeader(members)) !== leader) throw new Error("the leader changed before the fault began");

  const startMs = monotonicMs();
  const meter = new CpuMeter(members);
  programs.adopt(
    setInterval(() => meter.sample(), CPU_SAMPLE_EVERY_MS),
    clearInterval,
  );
  const scene = { machines, leader, victim, others, lastingMs: options.seconds * 1000 };
  const { exitSeconds, ...times } = (await fault.inject(scene)) ?? {};
  await machines.repair();
  await agreedLeader(members);
  const period = { startMs, endMs: monotonicMs(), ...times };
  const cpuUsages = meter.read();
  await pass(period.endMs);

  const reader = await agreedLeader(members);
  for (const { program } of clients) await markExpiredLeases(reader, program.history);
  await programs.disposeAsync();
  const allCalls = clients.flatMap(({ program }) => program.history.calls);
  const cpu = perOperation(cpuUsages, callsIn({ calls: allCalls }, period).length);
  return await Promise.all(
    clients.map(async ({ name, prefix, program: { history } }) => ({
      client: name,
      figures: { ...historyFigures(history, period), ...(exitSeconds !== undefined && { exitSeconds }) },
      cpu,
      failures: failureCounts(history, period),
      violations: safetyViolations(history, await storedKeys(reader, prefix), allCalls),
    })),
  );
}

/** Finds the leases that the cluster has expired, because their holders may not have noticed yet. */
async function markExpiredLeases({ client }: ClusterMember, { holders }: History): Promise<void> {
  for (const holder of holders) {
    const { TTL } = await client.call(Lease.method.leaseTimeToLive, { ID: holder.leaseId! });
    if (TTL < 0n) holder.isLeaseLost = true;
  }
}
