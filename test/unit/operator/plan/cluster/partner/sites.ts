import { NOW_MS, claim, observed, pod, running } from "#/test/unit/operator/plan/observed.ts";

export const SITE = { role: "Primary", switchovers: 0, peerNames: [], autoCompaction: "", members: [], removed: [] };
export const STANDBY_SITE = { ...SITE, role: "Standby" };

/** A pod of the partner y. Without `member`, it does not respond. */
export function partnerPod(ordinal, member?, memberId?) {
  const process = member && running(ordinal, { memberId: `y${ordinal}`, site: SITE, ...member });
  const hasData = member && true;
  return {
    ordinal,
    name: `y-${ordinal}`,
    memberId,
    running: process,
    hasData,
    admitsMembers: true,
    problem: "timeout",
  };
}

export function partner(role, pods = [partnerPod(0)], overrides = {}) {
  return {
    name: "y",
    namespace: "ns",
    role,
    isRequested: true,
    isAwaited: false,
    mayBootstrap: false,
    diverged: [],
    requestedSwitchover: 0,
    usedSwitchover: 0,
    release: "v3.6",
    quotaBytes: 2 ** 31,
    pods,
    probedMs: NOW_MS,
    ...overrides,
  };
}

/** The partner as the primary of the cluster c2. */
export const OTHER_PRIMARY = [partnerPod(0, { clusterId: "c2", revision: 1e9 + 7 })];
export const LOST_AT = "2026-01-02T03:00:00Z";

/** A primary of one member without pods. Its claim has these marks. */
export function stoppedPrimary(marks, partnerPods?, overrides = {}) {
  return observed(1, {
    members: undefined,
    pods: [],
    statefulSet: { replicas: 0, templateObserved: true },
    claims: [claim(0, marks)],
    partner: partner("Primary", partnerPods),
    ...overrides,
  });
}

/** The pod of a standby's member that has lost its primary. */
export function cutOff(ordinal, member = {}) {
  return pod(ordinal, {
    process: running(ordinal, { healthy: false, isLeader: false, site: STANDBY_SITE, ...member }),
  });
}

/** A standby without its primary, with a request to fail over to x-0. */
export function failingOver(pods, overrides = {}) {
  return observed(pods.length, {
    members: undefined,
    pods,
    claims: pods.map(({ ordinal }) => claim(ordinal, { partnerRole: "Primary" })),
    partner: partner("Standby"),
    recorded: { clusterId: "c1", quorumLostAt: LOST_AT },
    recovery: { member: "x-0", isCurrent: true, isInPlace: true, snapshots: [] },
    ...overrides,
  });
}
