import { claimKind, statefulSetKind } from "../../kube/kinds.ts";
import { isFault, KubeError } from "../../kube/kube-error.ts";
import { clusterKind } from "../../kube/kvorum-kinds.ts";
import { isTrue } from "../../types/condition.ts";
import type { HexId } from "../../types/hex-id.ts";
import { ANNOTATIONS, statefulSetName } from "../../types/names.ts";
import { follow, reread, type Progress } from "../follow.ts";
import type { Session } from "../session.ts";
import type { Site } from "./partner-site.ts";
import { siteClaims } from "./remove-site.ts";

/** How long the site's operator gets to finish its last step. If it is down, it sees the pause when it starts. */
const PAUSE_WAIT_MS = 15_000;
/** How long the pods get to stop. A pod on a dead node never does. */
const STOP_WAIT_MS = 60_000;

/** Pauses a site, and stops its members. Returns whether all of them have stopped. */
export async function fence(site: Site): Promise<boolean> {
  try {
    return await pauseAndStop(site);
  } catch (error) {
    const remedy = "repeat the command, or fence it by hand, as in docs/operator/failover.md";
    const undo = "To keep that site instead, check that its spec.paused is not set";
    site.session.printNote(`${site.cluster.metadata.name} is not fenced, and may still serve: ${remedy}. ${undo}.`);
    throw error;
  }
}

async function pauseAndStop({ session, cluster }: Site): Promise<boolean> {
  const { name } = cluster.metadata;
  await session.client.mergePatch(clusterKind, session.key(name), { spec: { paused: true } });
  await waitAtMost(session, PAUSE_WAIT_MS, async () => {
    const { status } = await reread(session, clusterKind, cluster);
    return isTrue(status?.conditions, "Paused") ? undefined : `waiting for the operator of ${name} to pause`;
  });
  await session.client
    .mergePatch(statefulSetKind, session.key(statefulSetName(name)), { spec: { replicas: 0 } })
    .catch((error: unknown) => {
      if (!isFault(error, "NotFound")) throw error;
    });
  const remainingPods = async (): Promise<string> =>
    (await session.pods(name)).map((pod) => pod.metadata.name).join(", ");
  await waitAtMost(session, STOP_WAIT_MS, async () => {
    const pods = await remainingPods();
    return pods === "" ? undefined : `waiting for ${pods} to stop`;
  });
  const pods = await remainingPods();
  const warning = `warning: ${pods} did not stop, and may still serve: keep their nodes off or isolated`;
  session.printNote(pods === "" ? `${name} is fenced` : warning);
  return pods === "";
}

/** Records on a new primary that the old one is fenced, which `status` cannot see from there. */
export async function markFenced({ session, cluster }: Site, old: Site): Promise<void> {
  const patch = { metadata: { annotations: { [ANNOTATIONS.fenced]: old.cluster.status?.clusterID } } };
  await session.client.mergePatch(clusterKind, session.key(cluster.metadata.name), patch);
}

/** Records the successor on a site's claims. Its own operator can do that only once it sees the successor. */
export async function markReplaced({ session, cluster }: Site, successor: HexId): Promise<void> {
  const { name } = cluster.metadata;
  const patch = { metadata: { annotations: { [ANNOTATIONS.successor]: successor } } };
  try {
    for (const { metadata } of await siteClaims(session, name))
      await session.client.mergePatch(claimKind, session.key(metadata.name), patch);
  } catch (error) {
    if (!(error instanceof KubeError)) throw error;
    session.printNote(`warning: the PVCs of ${name} are not marked as replaced: ${error.message}`);
  }
}

/** Waits while `pending` describes something, and returns without an error at the limit. */
async function waitAtMost(
  session: Session,
  limitMs: number,
  pending: () => Promise<string | undefined>,
): Promise<void> {
  const deadlineMs = performance.now() + limitMs;
  await follow(session, async (): Promise<Progress> => {
    const message = performance.now() < deadlineMs ? await pending() : undefined;
    return message === undefined ? { state: "Done", message: "" } : { state: "Running", message };
  });
}
