import type { Claim, Cluster, Member, Observation, Pod, Process } from "#/operator/plan/cluster/observation.ts";
import type { RunningMember } from "#/operator/types/cluster/running-member.ts";

/** The time of every observation in these tests. */
export const NOW_MS = Date.parse("2026-01-02T03:04:05Z");

/**
 * Returns an observation of a healthy cluster `x` with `size` members and x-0 as its leader, with the overrides
 * applied.
 */
export function observed(size: number, { cluster, ...overrides }: ObservationOverrides = {}): Observation {
  const permit = overrides.seeding?.permit;
  const replacement = overrides.replacement && { ...overrides.replacement, ...(permit && { permit }) };
  const ordinals = Array.from({ length: size }, (_, ordinal) => ordinal);
  return {
    nowMs: NOW_MS,
    cluster: {
      name: "x",
      uid: "u",
      generation: 1,
      desired: size,
      paused: false,
      hasFinalizer: true,
      tls: { mode: "Disabled" },
      ...cluster,
    },
    recorded: { clusterId: "c1" },
    statefulSet: { replicas: size, templateObserved: true },
    pods: ordinals.map((ordinal) => pod(ordinal)),
    claims: ordinals.map((ordinal) => claim(ordinal)),
    members: ordinals.map((ordinal) => voter(ordinal)),
    objects: [],
    refusals: [],
    ...overrides,
    ...(replacement && { replacement, seeding: replacement }),
  };
}

interface ObservationOverrides extends Partial<Omit<Observation, "cluster">> {
  readonly cluster?: Partial<Cluster>;
}

export function pod(ordinal: number, overrides: Partial<Pod> = {}): Pod {
  const process = overrides.process ?? running(ordinal);
  return {
    ordinal,
    name: `x-${ordinal}`,
    uid: `p${ordinal}`,
    terminating: false,
    ready: process.kind === "Running" && process.healthy,
    upToDate: true,
    sinceMs: NOW_MS - 5000,
    ...overrides,
    process,
  };
}

/** Returns a pod whose process is waiting with a volume in the given state. */
export function waiting(ordinal: number, volume: "Empty" | "Granted" | "Owned" | "Lost" | "Foreign"): Pod {
  return pod(ordinal, { process: { kind: "Waiting", volume } });
}

export function unreachable(ordinal: number, overrides: Partial<Pod> = {}, message?: string): Pod {
  return pod(ordinal, { ...overrides, process: { kind: "Unreachable", ...(message !== undefined && { message }) } });
}

export function running(ordinal: number, overrides: Partial<RunningMember> = {}): Process {
  return {
    kind: "Running",
    memberId: `m${ordinal}`,
    clusterId: "c1",
    isLearner: false,
    isLeader: ordinal === 0,
    healthy: true,
    version: "0.2.0",
    etcdVersion: "3.6.0",
    dbSize: 4096,
    dbSizeInUse: 4096,
    revision: 7,
    raftTerm: 2,
    raftIndex: 10,
    errors: [],
    ...overrides,
  };
}

export function voter(ordinal: number, id = `m${ordinal}`): Member {
  return { id, ordinal, name: `x-${ordinal}`, isLearner: false };
}

export function learnerAt(ordinal: number, id = `m${ordinal}`): Member {
  return { id, ordinal, name: "", isLearner: true };
}

export function claim(ordinal: number, overrides: Partial<Claim> = {}): Claim {
  return { ordinal, uid: `c${ordinal}`, terminating: false, isOwned: true, ...overrides };
}

/** Returns the part of an observation that says that the seed has a permit. */
export function permitted(permit) {
  return { recorded: {}, seeding: { cause: "Create", source: "Empty", phase: "Permit", permit } };
}

/** Returns a replacement's rows for the claims from ordinal 0 on. */
export function rows(...verdicts) {
  return verdicts.map((verdict, ordinal) => ({ ordinal, uid: `c${ordinal}`, verdict }));
}

/** Returns the part of an observation that says that a restore in place has begun, and has chosen its volume. */
export function replacing(fields = {}) {
  return {
    replacement: {
      cause: "Restore",
      source: "Snapshot",
      phase: "Stop",
      request: { id: "r", startedAt: new Date(NOW_MS).toISOString() },
      isAbandoned: false,
      wayBack: { clusterID: "c1" },
      ordinal: 0,
      volumes: rows("Released", "Released", "Released"),
      snapshots: [],
      ...fields,
    },
  };
}

/** Returns that part for a promotion on a volume. `compared` and `kept` are ordinals. */
export function promoting({ compared = [], kept, ...fields } = {}) {
  const volumes = rows(...[0, 1, 2].map((ordinal) => (compared.includes(ordinal) ? "Compared" : "Unknown")));
  return replacing({
    cause: "Failover",
    source: "Volume",
    volumes,
    ...(kept !== undefined && { oldCopyUID: `c${kept}` }),
    ...fields,
  });
}

/** Lists the ordinals that a step which begins a replacement gives this verdict. */
export function withVerdict({ volumes }, expected) {
  return volumes.filter(({ verdict }) => verdict === expected).map(({ ordinal }) => ordinal);
}

/** Returns the part of an observation that says that a restore in place is requested, by default without a snapshot. */
export function restoreRequested(fields = {}) {
  return { restoreRequest: { discardsData: true, snapshots: [], ...fields } };
}

/** Returns a verified snapshot of a volume. */
export function snapshot(ordinal, fields = {}) {
  return {
    name: `v${ordinal}`,
    ordinal,
    fromVolume: true,
    state: "Whole",
    clusterId: "c1",
    revision: 7,
    raftTerm: 2,
    raftIndex: 10,
    message: "why",
    ...fields,
  };
}
