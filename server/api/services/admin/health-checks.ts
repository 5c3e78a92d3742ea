import { create } from "@bufbuild/protobuf";
import { DomainError } from "../../../lib/base/domain-error.ts";
import { NO_NODE } from "../../../lib/base/ids.ts";
import { IMPAIRMENT_CAUSES } from "../../../lib/base/impairment-cause.ts";
import { messageOf } from "../../../lib/base/message-of.ts";
import { readRange } from "../../../state/mvcc/range-wire-response.ts";
import { AlarmType, RangeRequestSchema } from "../../../lib/proto/gen/rpc_pb.js";
import type { Node } from "../../../member/assembly/node.ts";
import { pause } from "../../../lib/ports/pause.ts";
import { faultStatus } from "../../../lib/rpc/fault-status.ts";

/** The result of one of the health checks behind /livez, /readyz and /health. `reason` is empty if the check passed. */
export interface CheckResult {
  readonly isHealthy: boolean;
  readonly reason: string;
}

const HEALTHY: CheckResult = { isHealthy: true, reason: "" };
const HEALTH_READ = create(RangeRequestSchema, { key: new TextEncoder().encode("health"), limit: 1n });
/** Ends a check's read when the member becomes impaired. */
const HEALTH_REDIRECTION = { refuse: (): DomainError => new DomainError("impaired") };

/** The names of the checks, as etcd's /livez and /readyz list them. */
export const CHECK_NAMES = {
  livez: ["serializable_read"],
  readyz: ["data_corruption", "serializable_read", "linearizable_read", "non_learner"],
} as const;
export type CheckName = (typeof CHECK_NAMES)["readyz"][number];

/** Runs one check of /livez or /readyz, and counts the result for the metrics. */
export async function runCheck(node: Node, name: CheckName, probe: keyof typeof CHECK_NAMES): Promise<CheckResult> {
  const result = await check(node, name);
  node.stats.onHealthCheck(probe, name, result.isHealthy);
  return result;
}

async function check(node: Node, name: CheckName): Promise<CheckResult> {
  switch (name) {
    case "serializable_read":
      return checkRead(node, true);
    case "linearizable_read":
      return (await isLeaderless(node)) ? unhealthy(faultStatus["no-leader"][1]) : checkRead(node, false);
    case "data_corruption":
      return node.machine.alarms.has(AlarmType.CORRUPT) ? unhealthy("alarm activated: CORRUPT") : HEALTHY;
    case "non_learner":
      return node.isLearner ? unhealthy("not supported for learner") : HEALTHY;
  }
}

/**
 * Checks whether the member has no leader. If the leader was lost less than an election timeout ago, waits for the rest
 * of that timeout and checks again. This wait is shorter than that of a client request.
 */
async function isLeaderless({ leadership, impairment, clock, config }: Node): Promise<boolean> {
  if (leadership.leader !== NO_NODE) return false;
  const sinceMs = leadership.leaderlessSinceMs ?? 0;
  const remainingMs = sinceMs + config.tickMs * config.electionTicks - clock.monotonicMs();
  if (remainingMs > 0 && impairment.cause === undefined) await pause(clock, remainingMs);
  return leadership.leader === NO_NODE;
}

/** The query parameters of /health. */
interface HealthOptions {
  readonly isSerializable: boolean;
  readonly excludedAlarms: ReadonlySet<string>;
}

/** Runs the older /health check (no alarms, a leader, and a successful read), and counts the result for the metrics. */
export async function checkHealth(node: Node, options: HealthOptions): Promise<CheckResult> {
  const result = await evaluateHealth(node, options);
  node.stats.onHealth(result.isHealthy);
  return result;
}

async function evaluateHealth(node: Node, options: HealthOptions): Promise<CheckResult> {
  for (const { alarm } of node.machine.alarms.list(AlarmType.NONE)) {
    const name = (AlarmType[alarm] as string | undefined) ?? "UNKNOWN";
    if (!options.excludedAlarms.has(name)) return unhealthy(`ALARM ${name}`);
  }
  if (!options.isSerializable && node.raftStatus.leader === 0n) return unhealthy("RAFT NO LEADER");
  const { isHealthy, reason } = await checkRead(node, options.isSerializable);
  return isHealthy ? HEALTHY : unhealthy(`RANGE ERROR:${reason}`);
}

async function checkRead(node: Node, isSerializable: boolean): Promise<CheckResult> {
  try {
    if (!isSerializable) {
      if (node.impairment.cause === undefined) await node.linearizable({ redirection: HEALTH_REDIRECTION });
      else throw HEALTH_REDIRECTION.refuse();
    }
    const { mvcc } = node.machine;
    await node.read(readRange(mvcc, mvcc, HEALTH_READ));
    return HEALTHY;
  } catch (error) {
    const { cause } = node.impairment;
    return unhealthy(
      isSerializable || cause === undefined ? messageOf(error) : `this member is impaired: ${IMPAIRMENT_CAUSES[cause]}`,
    );
  }
}

function unhealthy(reason: string): CheckResult {
  return { isHealthy: false, reason };
}
