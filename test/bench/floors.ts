import type { Operation } from "./benchmark-tool.ts";
import type { Access } from "./loaded-cluster.ts";

/** What Kvorum has to reach, as a part of etcd's figure: at least of its throughput, at most of its CPU an operation. */
export interface Floor {
  readonly throughput: number;
  readonly cpu?: number;
}

/** The 99th percentile of every case, as a part of etcd's. */
export const MAX_P99_RATIO = 1.2;

/** What is measured, as far as the floors depend on it. */
export interface CaseParameters {
  readonly members: number;
  readonly access: Access;
  readonly operation: Operation;
  readonly clients: number;
}

/** A first honest version reaches these; the aim is twice etcd's throughput for two fifths of its CPU. */
export function floorForCase({ members, access, operation, clients }: CaseParameters): Floor {
  const isPut = operation === "put";
  // As many a second as it is told, give or take a rounding: its table shows how soon they come.
  if (operation === "watch-latency") return { throughput: 0.98 };
  if (!isPut && operation !== "range" && operation !== "range-serializable") return { throughput: 1 };
  if (access === "TLS") return { throughput: isPut ? 2 : 2.5, cpu: 0.35 };
  if (access === "TLS, own HTTP port") return { throughput: isPut ? 1.3 : 1.4, cpu: 0.6 };
  if (clients === 1) return { throughput: isPut ? 0.8 : 1 };
  if (members === 1) return isPut ? { throughput: 1.3, cpu: 0.5 } : { throughput: 1.6, cpu: 0.35 };
  return isPut ? { throughput: 1.2, cpu: 0.75 } : { throughput: 1.3, cpu: 0.7 };
}
