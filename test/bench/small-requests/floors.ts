import type { Operation } from "./benchmark-tool.ts";
import type { Access } from "./loaded-cluster.ts";

/**
 * The floor of a benchmark case, which is the worst result that Kvorum may have. The values are ratios to etcd's
 * results: the minimum throughput and the maximum CPU time per operation.
 */
export interface Floor {
  readonly throughput: number;
  readonly cpu?: number;
}

/** The maximum ratio of Kvorum's p99 latency to etcd's, in every case. */
export const MAX_P99_RATIO = 1.2;

/** The parameters of a benchmark case that determine its targets. */
export interface CaseParameters {
  readonly members: number;
  readonly access: Access;
  readonly operation: Operation;
  readonly clients: number;
}

/**
 * Returns the minimum targets for a case. A straightforward implementation reaches these targets. The goal is twice
 * etcd's throughput for 40% of its CPU time.
 */
export function floorForCase({ members, access, operation, clients }: CaseParameters): Floor {
  const isPut = operation === "put";
  // The rate is fixed, so the ratio is 1 apart from rounding. The latency in the table is the result of interest.
  if (operation === "watch-latency") return { throughput: 0.98 };
  if (!isPut && operation !== "range" && operation !== "range-serializable") return { throughput: 1 };
  if (access === "TLS") return { throughput: isPut ? 2 : 2.5, cpu: 0.35 };
  if (access === "TLS, own HTTP port") return { throughput: isPut ? 1.3 : 1.4, cpu: 0.6 };
  if (clients === 1) return { throughput: isPut ? 0.8 : 1 };
  if (members === 1) return isPut ? { throughput: 1.3, cpu: 0.5 } : { throughput: 1.6, cpu: 0.35 };
  return isPut ? { throughput: 1.2, cpu: 0.75 } : { throughput: 1.3, cpu: 0.7 };
}
