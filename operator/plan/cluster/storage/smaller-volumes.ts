import type { Decision } from "../decision.ts";
import { act, RETRY_MS, wait } from "../make-decision.ts";
import type { Observation } from "../observation.ts";
import type { Operation } from "../operation.ts";
import { LOW_SPACE_SHARE, sizedVoters, sizeText, type SizedVoter } from "../space/member-space.ts";

/**
 * Says why the data does not fit the quota of smaller volumes, or returns undefined if it does. One member over its quota
 * stops the writes of all.
 */
export function dataTooLarge(observation: Observation): string | undefined {
  const dataBytes = Math.max(0, ...overSmallerQuota(observation, "dbSizeInUse").map((member) => member.dbSizeInUse));
  if (dataBytes === 0) return undefined;
  const quota = sizeText(observation.cluster.newQuotaBytes ?? 0);
  return `the data has reached 80% of the new quota of ${quota}: increase spec.storage.size, or delete keys and compact`;
}

/** Defragments the members, one at a time, whose data fits the smaller quota while their database does not. */
export function defragmentToFit(observation: Observation, inFlight: Operation): Decision | undefined {
  const [next] = overSmallerQuota(observation, "dbSize");
  if (!next) return undefined;
  const { name, ordinal } = next.pod;
  if (next.space?.hasDefragmentationFailed !== false) {
    const message = `the database of ${name} is too large for the new quota: check its log, and run etcdctl defrag on it`;
    return wait("RenewalBlocked", message, RETRY_MS.pod, inFlight);
  }
  const message = "defragmenting the members, so that they fit the quota of the smaller volumes";
  return sizedVoters(observation).some(({ space }) => space?.isDefragmenting === true)
    ? wait("RenewingVolume", message, RETRY_MS.process, inFlight)
    : act({ kind: "Defragment", pod: name, ordinal }, "RenewingVolume", message, inFlight);
}

function overSmallerQuota(observation: Observation, size: "dbSize" | "dbSizeInUse"): readonly SizedVoter[] {
  const { newQuotaBytes = Infinity } = observation.cluster;
  return sizedVoters(observation).filter(
    (member) => member.dbSizeQuota > newQuotaBytes && member[size] >= LOW_SPACE_SHARE * newQuotaBytes,
  );
}
