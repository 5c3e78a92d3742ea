import { MAX_REPLICAS } from "../../../types/cluster/etcd-cluster-spec.ts";
import { ordinalOfPod } from "../../../types/names.ts";
import { isVersionAtLeast } from "../../../types/version-order.ts";
import type { Decision } from "../decision.ts";
import { act, RETRY_MS, wait } from "../make-decision.ts";
import type { Member, Observation } from "../observation.ts";
import type { SourceMember, TakeOver } from "./observed-takeover.ts";
import { sourceMemberProblem, sourceMembers } from "./source-members.ts";

/**
 * The oldest etcd release that supports a takeover. Earlier releases can have wrong member records in their store (etcd
 * issues 19557 and 20793), which a new member would load.
 */
const MIN_ETCD_VERSION = "3.5.26";
/**
 * The minimum ratio of this cluster's quota to the size of the existing etcd's database. A learner whose quota is too
 * small raises NOSPACE for the existing etcd too.
 */
const MIN_QUOTA_TO_DB_SIZE_RATIO = 1.5;
/** The remedy for an etcd that cannot be joined. */
export const IMPORT_ADVICE = 'use "kubectl kvorum import" instead';

type RunningSourceMember = Extract<SourceMember, { readonly kind: "Running" }>;

/**
 * Begins a takeover, in which this cluster's members join a running etcd (the source) to replace its members. If the
 * source or the spec does not allow the takeover, this reports the reason and leaves the source unchanged.
 */
export function beginTakeOver(observation: Observation, takeOver: TakeOver): Decision {
  const members = sourceMembers(observation);
  const running = members.flatMap(({ id, name, source }) =>
    source?.kind === "Running" ? [{ ...source, id, name }] : [],
  );
  const refusal =
    members.map((member) => memberRefusal(observation, member)).find((problem) => problem !== undefined) ??
    takeOver.accessProblem ??
    versionRefusal(takeOver, running) ??
    takeOver.tlsProblem ??
    tlsModeRefusal(observation, takeOver) ??
    specRefusal(observation, takeOver, running);
  const [first] = running;
  if (refusal !== undefined || !first)
    return wait("TakeOverBlocked", `the takeover has not begun: ${refusal ?? "the etcd has no members"}`, RETRY_MS.pod);
  const memberRecords = running.map(({ id, name, clientUrl }) => ({ id, name, clientURL: clientUrl }));
  const message = `taking over cluster ${first.clusterId} from ${running.map(({ name }) => name).join(", ")}`;
  const step = { kind: "BeginTakeOver", clusterId: first.clusterId, members: memberRecords } as const;
  return act({ ...step, ...(takeOver.tls && { tls: takeOver.tls }) }, "TakingOver", message);
}

function memberRefusal({ cluster }: Observation, member: Member): string | undefined {
  const { name, isLearner, peerUrls = [], hasNamespacePeerUrls } = member;
  if (hasNamespacePeerUrls !== true)
    return `${name} has the peer URL ${peerUrls.join(",")}, which is not the URL of a Service in this namespace: ${IMPORT_ADVICE}`;
  if (peerUrls.some((url) => ordinalOfPod(cluster.name, new URL(url).hostname.split(".")[0] ?? "") !== undefined))
    return `${name} has the name of one of this cluster's pods and volumes: give the EtcdCluster another name`;
  if (isLearner) return `${name} is a learner: promote or remove it`;
  return sourceMemberProblem(member);
}

function versionRefusal({ release }: TakeOver, running: readonly RunningSourceMember[]): string | undefined {
  for (const { etcdVersion } of running) {
    if (!isVersionAtLeast(etcdVersion, MIN_ETCD_VERSION))
      return isVersionAtLeast(etcdVersion, "3.5")
        ? `it runs etcd ${etcdVersion}, and a takeover needs ${MIN_ETCD_VERSION} or newer: ${IMPORT_ADVICE}`
        : `it runs etcd ${etcdVersion}: upgrade it to 3.5, and then ${IMPORT_ADVICE}`;
    if (isVersionAtLeast(etcdVersion, "3.8"))
      return `it runs etcd ${etcdVersion}, which is newer than the members can be`;
  }
  const needed = running.every(({ etcdVersion }) => isVersionAtLeast(etcdVersion, "3.7")) ? "v3.7" : "v3.6";
  return release === needed ? undefined : `set spec.server.compatibility to ${needed}, to match the etcd`;
}

function tlsModeRefusal({ cluster }: Observation, { hasTlsMode, hasAuth, tls }: TakeOver): string | undefined {
  const { mode } = cluster.tls;
  if (tls?.peerURLs)
    return hasTlsMode && mode !== "Disabled"
      ? undefined
      : "set spec.tls.mode to Required, or to Optional for clients without TLS, because the etcd's peers use TLS";
  if (!hasTlsMode || mode === "Required")
    return "set spec.tls.mode to Optional, because the etcd's peers have no certificates";
  return hasAuth === true && mode === "Disabled"
    ? "set spec.tls.mode to Optional: the etcd has authentication enabled, and the operator logs in with a certificate"
    : undefined;
}

function specRefusal(
  { cluster }: Observation,
  takeOver: TakeOver,
  running: readonly RunningSourceMember[],
): string | undefined {
  const bytes = Math.ceil(MIN_QUOTA_TO_DB_SIZE_RATIO * Math.max(0, ...running.map(({ dbSize }) => dbSize)));
  if (takeOver.quotaBytes < bytes)
    return `the quota must be at least ${String(Math.ceil(bytes / 2 ** 20))}Mi, which is 1.5 times the etcd's database: raise spec.storage.size or spec.server.quotaBackendBytes`;
  return sizeRefusal(cluster.desired, running.length);
}

/**
 * Returns an error message unless this cluster has more members than the source. Without that majority, stopping the
 * source's members would break the quorum.
 */
export function sizeRefusal(desired: number, sourceSize: number): string | undefined {
  if (desired > sourceSize) return undefined;
  if (sourceSize >= MAX_REPLICAS)
    return `the etcd has ${String(sourceSize)} members, which this cluster cannot outnumber: shrink it, or ${IMPORT_ADVICE}`;
  return `set spec.replicas to at least ${String(sourceSize + 1)}, so that this cluster's members have a quorum without the etcd's ${String(sourceSize)}`;
}
