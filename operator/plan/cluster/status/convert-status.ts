import type { EtcdCluster } from "../../../types/cluster/etcd-cluster.ts";
import type { EtcdClusterStatus } from "../../../types/cluster/etcd-cluster-status.ts";
import { followsPartner } from "../../../types/cluster/partner-state.ts";
import type { Seeding } from "../../../types/cluster/seeding-schema.ts";
import type { Verdict } from "../../../types/cluster/volume-verdict.ts";
import { ordinalOfPod } from "../../../types/names.ts";
import type { Claim } from "../observation.ts";

/**
 * Converts a stored status of any earlier format. It moves `restoring` and `seed` into `seeding`, whose phase then
 * advances from Stop to where the procedure stands. Returns undefined if the status needs no conversion.
 */
export function convertStatus(cluster: EtcdCluster, claims: readonly Claim[]): EtcdClusterStatus | undefined {
  const { restoring, seed: permit, seeding, lastFailover, ...rest } = cluster.status ?? {};
  // The format of b60c2525 has a failover from its permit on, and keeps it after a rollback.
  const isEarly =
    lastFailover !== undefined && lastFailover.formerClusterID === (rest.clusterID ?? restoring?.formerClusterID);
  if (!restoring && !permit && !isEarly) return undefined;
  const status = { ...rest, ...(lastFailover && !isEarly && { lastFailover }) };
  const isOpen = rest.clusterID === undefined;
  if (!restoring && !(permit && isOpen)) return status;
  const { formerClusterID: clusterID, ...failover } = lastFailover ?? { formerClusterID: "" };
  const record: Seeding = {
    ...(isEarly && { parent: { clusterID, ...failover } }),
    ...seeding,
    ...(restoring ? replacementFields(cluster, restoring, claims) : { cause: "Create", source: "Empty" }),
    ...(permit && isOpen && { permit }),
    phase: "Stop",
  };
  return { ...status, seeding: record };
}

function replacementFields(
  cluster: EtcdCluster,
  restoring: NonNullable<EtcdClusterStatus["restoring"]>,
  claims: readonly Claim[],
): Omit<Seeding, "phase"> {
  const { seeding, seed, clusterID, lastFailover } = cluster.status ?? {};
  const { restoreUID: id, recoveryID, startedAt, storeRef, key, sha256, formerClusterID, formerLife: life } = restoring;
  const { replacedStoreRef = storeRef, promotes = "", keeps = "", compared = [], volumes } = restoring;
  const [promoted, oldCopy] = [promotes, keeps].map((pod) => ordinalOfPod(cluster.metadata.name, pod));
  const ordinal = promoted ?? restoring.ordinal ?? ((seed ?? clusterID) ? 0 : undefined);
  const isFailover = followsPartner(cluster) || (lastFailover && lastFailover.formerClusterID === formerClusterID);
  const cause = recoveryID === undefined ? "Restore" : isFailover ? "Failover" : "Recovery";
  // A restore that lists no volume discards them. Every other volume of a restore or a recovery is read again.
  const verdictOn = (claim: Claim): Verdict => {
    if (claim.isKept) return "Unknown";
    if (promoted !== undefined) return [promoted, ...compared].includes(claim.ordinal) ? "Compared" : "Unknown";
    return cause === "Restore" && volumes?.length === 0 && claim.isOwned ? "Released" : "Unknown";
  };
  const oldCopyUID = claims.find((claim) => claim.ordinal === oldCopy)?.uid;
  return {
    cause: seeding?.cause ?? cause,
    source: promoted === undefined ? "Snapshot" : "Volume",
    request: {
      id,
      startedAt,
      ...(recoveryID && { recoveryID }),
      ...(replacedStoreRef && { storeRef: replacedStoreRef }),
    },
    volumes: claims.map((claim) => ({ ordinal: claim.ordinal, uid: claim.uid, verdict: verdictOn(claim) })),
    ...(ordinal !== undefined && { ordinal }),
    ...(storeRef && key && { snapshot: { storeRef, key, ...(sha256 && { sha256 }) } }),
    ...(formerClusterID && !clusterID && { wayBack: { clusterID: formerClusterID, ...(life && { life }) } }),
    ...(oldCopyUID && { oldCopyUID }),
  };
}
