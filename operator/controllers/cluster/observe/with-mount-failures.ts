import type { KubeClient } from "../../../kube/kube-client.ts";
import { memberContainerStatus } from "../../../kube/member-container-status.ts";
import type { Observation, Pod } from "../../../plan/cluster/observation.ts";
import type { ClusterObjects, StoredPod } from "../cluster-objects.ts";
import { eventText, objectEvents } from "./object-events.ts";

/** How long a pod may wait for its container before its events are read. An ordinary start is shorter. */
export const MOUNT_WAIT_MS = 30_000;

const MOUNT_FAILURES: ReadonlySet<string> = new Set(["FailedMount", "FailedAttachVolume"]);

/** Adds to each pod the reason why a volume cannot be mounted. The kubelet reports that only in an event. */
export async function withMountFailures(
  client: KubeClient,
  objects: ClusterObjects,
  observation: Observation,
): Promise<Observation> {
  const withFailure = async (pod: Pod): Promise<Pod> => {
    const stored = objects.pods.find(({ ordinal }) => ordinal === pod.ordinal)?.pod;
    const isLate = !pod.ready && !pod.terminating && observation.nowMs - pod.sinceMs >= MOUNT_WAIT_MS;
    if (!stored || !isLate || pod.process.kind !== "Unreachable" || !awaitsContainer(stored)) return pod;
    const events = await objectEvents(client, stored.metadata.namespace ?? "", "Pod", pod.name);
    const ownEvents = events.filter(({ regarding }) => regarding?.uid === pod.uid);
    const failures = ownEvents.slice(ownEvents.findLastIndex(({ reason = "" }) => !MOUNT_FAILURES.has(reason)) + 1);
    const volume = objects.claims.find(({ ordinal }) => ordinal === pod.ordinal)?.claim.spec?.volumeName;
    const ofData = failures.findLast(({ note }) => volume !== undefined && note?.includes(`"${volume}"`));
    const event = ofData ?? failures.at(-1);
    if (!event) return pod;
    return { ...pod, mountFailure: { report: eventText(event.reason ?? "", event.note), isOfData: event === ofData } };
  };
  return { ...observation, pods: await Promise.all(observation.pods.map(withFailure)) };
}

/** Checks whether the pod has a node and no running container, and the kubelet names no other obstacle. */
function awaitsContainer({ spec, status }: StoredPod): boolean {
  const { state } = memberContainerStatus(status) ?? {};
  const reason = state?.waiting?.reason ?? "ContainerCreating";
  return spec?.nodeName !== undefined && state?.running === undefined && reason === "ContainerCreating";
}
