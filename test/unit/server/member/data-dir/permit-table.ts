import type { OwnerFile } from "#/server/member/data-dir/permits/owner-file.ts";
import type { AdoptPermit, JoinPermit, Permit } from "#/server/member/data-dir/permits/permit.ts";
import type { RestoredMarker } from "#/server/member/data-dir/restore/restored-marker.ts";
import type { VolumeContents, VolumeFile } from "#/server/member/data-dir/permits/volume-verdict.ts";

/**
 * The pod that every permit and volume in these tests is checked against. A permit is the operator's signed, single-use
 * permission for a pod to start a member on its volume.
 */
export const TARGET_POD = { clusterUid: "u", podName: "x-0", podUid: "p1", peerUrl: "http://x-0.x-peers:2380" };
export const PREVIOUS_MEMBER = { selfId: 0xan, clusterId: 0xcn };
const OTHER_MEMBER = { name: "x-1", peerUrls: ["http://x-1.x-peers:2380"] };
const OWN_MEMBER = { name: "x-0", peerUrls: [TARGET_POD.peerUrl] };

/** The time at which the permits are offered, which is also their time of issue. */
export const NOW_MS = Date.UTC(2026, 0, 1);

const COMMON_PERMIT_FIELDS = {
  clusterUid: "u",
  podName: "x-0",
  podUid: "p1",
  token: "u",
  issuedAt: "2026-01-01T00:00:00Z",
};
export const NEW_PERMIT: Permit = { ...COMMON_PERMIT_FIELDS, mode: "New", initialCluster: [OWN_MEMBER] };
const RESTORE_PERMIT: Permit = { ...COMMON_PERMIT_FIELDS, mode: "Restore", initialCluster: [OWN_MEMBER] };
export const JOIN_PERMIT: JoinPermit = {
  ...COMMON_PERMIT_FIELDS,
  mode: "Join",
  initialCluster: [OTHER_MEMBER, OWN_MEMBER],
  memberId: 0xbn,
  etcdClusterId: 0xcn,
};

export const ADOPT_PERMIT: AdoptPermit = {
  ...COMMON_PERMIT_FIELDS,
  mode: "Adopt",
  initialCluster: [OWN_MEMBER],
  memberId: PREVIOUS_MEMBER.selfId,
  etcdClusterId: PREVIOUS_MEMBER.clusterId,
  formerClusterUid: "v",
};

/** Permits, keyed by their column in `TABLE`. */
export const PERMITS: Readonly<Record<string, Permit>> = {
  New: NEW_PERMIT,
  Join: JOIN_PERMIT,
  JoinOldId: { ...JOIN_PERMIT, memberId: PREVIOUS_MEMBER.selfId },
  JoinElsewhere: { ...JOIN_PERMIT, etcdClusterId: 0xdn },
  Restore: RESTORE_PERMIT,
  Adopt: ADOPT_PERMIT,
};

/** The permit that started the member that previously ran on this volume. */
export const USED_PERMIT: Permit = {
  ...JOIN_PERMIT,
  memberId: PREVIOUS_MEMBER.selfId,
  issuedAt: "2025-01-01T00:00:00Z",
};

const owner = (content: OwnerFile): VolumeFile<OwnerFile> => ({ kind: "present", content });

/**
 * The owner files that a volume can have, keyed by their name in `TABLE`. An owner file records the permit that was
 * accepted for the volume, and whether its member has started.
 */
export const OWNERS: Readonly<Record<string, VolumeFile<OwnerFile>>> = {
  none: { kind: "absent" },
  damaged: { kind: "unreadable", reason: "it is no JSON object" },
  "granted-new": owner({ state: "granted", permit: NEW_PERMIT }),
  "granted-join": owner({ state: "granted", permit: JOIN_PERMIT }),
  "granted-restore": owner({ state: "granted", permit: RESTORE_PERMIT }),
  "granted-before": owner({ state: "granted", permit: { ...NEW_PERMIT, podUid: "p0" } }),
  "granted-after-loss": owner({ state: "granted", permit: JOIN_PERMIT, before: PREVIOUS_MEMBER }),
  started: owner({ state: "started", permit: USED_PERMIT, member: PREVIOUS_MEMBER }),
  "started-before": owner({ state: "started", permit: { ...USED_PERMIT, podUid: "p0" }, member: PREVIOUS_MEMBER }),
  "other-cluster": owner({ state: "granted", permit: { ...NEW_PERMIT, clusterUid: "v" } }),
  "left-behind": owner({ state: "started", permit: { ...USED_PERMIT, clusterUid: "v" }, member: PREVIOUS_MEMBER }),
  "left-learner": owner({
    state: "granted",
    permit: { ...JOIN_PERMIT, clusterUid: "v", memberId: PREVIOUS_MEMBER.selfId },
  }),
  "other-pod": owner({ state: "started", permit: { ...USED_PERMIT, podName: "x-1" }, member: PREVIOUS_MEMBER }),
};

export const DATA_STATES: readonly VolumeContents["data"][] = ["none", "partial", "whole"];

/** The marker files that a restore can leave beside the data, keyed by their name in `TABLE`. */
export const MARKERS: Readonly<Record<string, VolumeFile<RestoredMarker>>> = {
  none: { kind: "absent" },
  ours: { kind: "present", content: { clusterUid: "u", backup: "nightly" } },
  theirs: { kind: "present", content: { clusterUid: "v", backup: "nightly" } },
  damaged: { kind: "unreadable", reason: "it names no clusterUid" },
};

/**
 * Maps each letter in `TABLE` to a part of the message that rejects the permit. `+` means that the permit is accepted.
 */
export const REJECTION_MESSAGES: Readonly<Record<string, string | undefined>> = {
  "+": undefined,
  F: "the volume is left untouched",
  O: "which needs no permit",
  S: "would create a second cluster",
  B: "must not rejoin without its WAL",
  E: "is for another cluster",
  R: "holds no restored data",
  T: "which a New permit would discard",
  A: "does not belong to a member of another EtcdCluster",
};

/**
 * Lists every volume state, the resulting action, and the permits that it accepts. `*` matches anything, and `|`
 * separates alternatives. The first matching row applies.
 */
export const TABLE = `
owner               data          restored            becomes  New Join JoinOldId JoinElsewhere Restore Adopt
none                none          none|ours           Empty    +   +    +         +             R       A
none                whole         ours                Empty    T   +    +         +             +       A
none                *             *                   Foreign  F   F    F         F             F       A
damaged             *             *                   Foreign  F   F    F         F             F       A
other-cluster       *             *                   Foreign  F   F    F         F             F       A
left-behind|left-learner *       *                   Foreign  F   F    F         F             F       +
other-pod           *             *                   Foreign  F   F    F         F             F       A
granted-restore     whole         ours                begin    T   +    +         +             +       A
granted-restore     *             *                   Granted  +   +    +         +             R       A
granted-new         whole         ours                begin    T   +    +         +             +       A
granted-new         *             *                   begin    +   +    +         +             R       A
granted-join        whole         ours                begin    T   +    +         +             +       A
granted-join        *             *                   begin    +   +    +         +             R       A
granted-before      whole         ours                Granted  T   +    +         +             +       A
granted-before      *             *                   Granted  +   +    +         +             R       A
granted-after-loss  *             *                   begin    S   +    B         E             S       A
started             whole         *                   serve    O   O    O         O             O       O
started             none|partial  *                   Lost     S   +    B         E             S       A
started-before      whole         *                   serve    O   O    O         O             O       O
started-before      none|partial  *                   Lost     S   +    B         E             S       A
`;
