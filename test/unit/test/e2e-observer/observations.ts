import type { ListedMember, Observation, ObservedPod } from "#/test/e2e/observer/observation.ts";

/** Returns a voter or a learner of the cluster x. */
export function member(id: string, ordinal: number, isLearner = false): ListedMember {
  return { id, name: `x-${String(ordinal)}`, isLearner, peerUrl: `http://x-${String(ordinal)}.x-peers.e2e.svc:2380` };
}

/** Returns a pod whose process responds as the given member. */
export function pod(memberId: string, ordinal: number, overrides: Partial<ObservedPod> = {}): ObservedPod {
  const name = `x-${String(ordinal)}`;
  const process = { memberId, clusterId: "c1", isLeader: ordinal === 0, hasLeader: true, raftTerm: 2 };
  return {
    name,
    uid: `${name}-uid`,
    isReady: true,
    isTerminating: false,
    isStoppedByScenario: false,
    process,
    ...overrides,
  };
}

/** Returns a copy of the pod in which the server process does not respond. */
export function unresponsive({ process, ...rest }: ObservedPod): ObservedPod {
  return process ? { ...rest, isReady: false } : rest;
}

/** Returns an observation of three healthy voters a, b and c, with optional overrides. */
export function observation(atMs: number, overrides: Partial<Observation> = {}): Observation {
  return {
    atMs,
    desiredReplicas: 3,
    isDeleting: false,
    generation: 1,
    observedGeneration: 1,
    isAvailable: true,
    recordedClusterId: "c1",
    pods: [pod("a", 0), pod("b", 1), pod("c", 2)],
    members: [member("a", 0), member("b", 1), member("c", 2)],
    listedClusterId: "c1",
    isReadable: true,
    ...overrides,
  };
}

/** Returns a copy of the observation without a member list, as if no member with a quorum had responded. */
export function withoutMemberList({ members, listedClusterId, ...rest }: Observation): Observation {
  return members && listedClusterId ? rest : { ...rest };
}
