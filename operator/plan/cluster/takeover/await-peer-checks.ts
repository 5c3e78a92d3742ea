import { withoutCurrentTime } from "../../../types/without-current-time.ts";
import type { Decision } from "../decision.ts";
import { operationFor, RETRY_MS, wait } from "../make-decision.ts";
import { podAt } from "../member-pod.ts";
import { restartIfOutdated } from "../membership/learner.ts";
import type { Observation } from "../observation.ts";
import { sourceMembers } from "./source-members.ts";

/** How long a new pod's checks may fail before that is reported, because DNS needs time to publish its name. */
const DNS_DELAY_MS = 60_000;

/**
 * Keeps a pod from being added to a source with peer TLS until the pod itself has called each running member of the
 * source. The operator cannot test that in its place, because etcd compares a certificate with the caller's address.
 */
export function awaitPeerChecks(observation: Observation, ordinal: number): Decision | undefined {
  const recordedUrls = observation.takeOver?.tls?.peerURLs;
  const pod = podAt(observation, ordinal);
  if (!recordedUrls || pod?.process.kind !== "Waiting") return undefined;
  const { name, process } = pod;
  const joining = operationFor(observation, "ScaleUp", name);
  const restart = restartIfOutdated(observation, pod, "TakingOver", joining);
  if (restart) return restart;
  const urls = sourceMembers(observation)
    .flatMap(({ source, peerUrls = [] }) => (source?.kind === "Running" ? peerUrls : []))
    .filter((url) => recordedUrls.includes(url));
  const checks = (process.peerChecks ?? []).filter(({ url }) => urls.includes(url));
  const error = checks.find((check) => check.error !== undefined)?.error;
  if (error === undefined && checks.length === urls.length) return undefined;
  if (error === undefined || observation.nowMs - joining.startedMs < DNS_DELAY_MS)
    return wait("TakingOver", `${name} is testing its connections to the etcd`, RETRY_MS.memberProcess, joining);
  const remedy = "the etcd's log has the cause. DNS must give the address that the etcd sees for the pod's name";
  const message = `${name} has not been added, because it cannot call the etcd as a peer (${withoutCurrentTime(error)}): ${remedy}`;
  return wait("TakeOverBlocked", message, RETRY_MS.pod, joining);
}
