import { failpoint } from "../../../config/failpoint.ts";
import { sendPermit } from "../../../etcd/identity.ts";
import type { Permit } from "../../../etcd/permit.ts";
import { isProbedExternal } from "../../../plan/cluster/member-pod.ts";
import type { Partner } from "../../../plan/cluster/partner/observed-partner.ts";
import { seedingOf } from "../../../plan/cluster/seeding/phases.ts";
import type { Seeding } from "../../../types/cluster/seeding-schema.ts";
import type { GrantAdopt, GrantJoin, GrantSeed } from "../../../plan/cluster/step.ts";
import { accessToCorrect, restoredAuth } from "../../../plan/user/restored-auth.ts";
import { podTlsMode } from "../../../resources/tls/tls-mode.ts";
import type { EtcdCluster } from "../../../types/cluster/etcd-cluster.ts";
import { incarnationOf, pendingAccess } from "../../../types/cluster/incarnation.ts";
import type { PendingAccess } from "../../../types/cluster/pending-access.ts";
import { joiningPeerUrl } from "../../../types/cluster/takeover-state.ts";
import { timestamp } from "../../../types/condition.ts";
import { ordinalOfPod, peerUrl, podName } from "../../../types/names.ts";
import { currentRevocations } from "../../user/stored-revocations.ts";
import { clusterPeers } from "../cluster-clients.ts";
import { addressOf } from "./pod-requests.ts";
import { recordStatus } from "./record-status.ts";
import { StepError } from "./step-error.ts";
import type { StepContext } from "./step-executor.ts";

/**
 * Sends the permit that lets a pod become the seed: the first member, which bootstraps a one-member cluster from an
 * empty or a restored volume. A permit is a signed message to the pod's peer port. A new member does not start without
 * one. The status records the seed first, so that an operator crash cannot let a second pod bootstrap.
 */
export async function grantSeed(step: GrantSeed, planned: StepContext): Promise<void> {
  const context = await recordSeed(step, planned);
  await failpoint("after-latch-seed");
  const [{ cluster }, { pod, mode }] = [context, step];
  const ordinal = ordinalOfPod(cluster.metadata.name, pod) ?? 0;
  const initialCluster = [initialMember(cluster, ordinal)];
  const tls = podTlsMode(addressOf(step, context).pod);
  // Without TLS, the operator manages no users.
  const pending = mode === "Restore" && tls !== "Disabled" ? await recordAccess(context) : undefined;
  const holdsClients = pending && (restoredAuth(cluster, pending, tls) === true ? "Always" : "WithAuth");
  await send(step, context, { mode, initialCluster, ...(holdsClients && { holdsClients }) });
}

function recordSeed(
  { pod, podUid, revision = 0, formerRevision }: GrantSeed,
  context: StepContext,
): Promise<StepContext> {
  const { status } = context.cluster;
  // A site of a new pair has no record until it becomes the one that starts the cluster.
  const seeding: Seeding = status?.seeding ?? seedingOf(context.observation);
  // The member may serve clients and lose its disk before the operator observes its revision.
  const highestRevision = Math.max(revision, status?.highestRevision ?? 0);
  const clusterID = (seeding.parent ?? seeding.wayBack)?.clusterID;
  const parent = clusterID !== undefined &&
    formerRevision !== undefined && { clusterID, revision: formerRevision, member: pod };
  const permit = { podUid, grantedAt: timestamp(context.dependencies.clock.unixMs()), started: false };
  return recordStatus(context, {
    ...status,
    seeding: { ...seeding, permit, ...(parent && { parent }) },
    ...(highestRevision > 0 && { highestRevision }),
  });
}

/** Records what has to be corrected in the seed's data, unless an earlier permit for that data has done so. */
async function recordAccess(context: StepContext): Promise<PendingAccess | undefined> {
  const { dependencies, cluster } = context;
  const recorded = pendingAccess(cluster);
  if (recorded) return recorded;
  const pending = accessToCorrect(cluster, await currentRevocations(dependencies, cluster));
  if (pending) await recordStatus(context, { ...cluster.status, pendingAccess: pending });
  return pending;
}

/** Sends the permit that lets a pod restart the member on a volume that was adopted from an earlier EtcdCluster. */
export async function grantAdopt(step: GrantAdopt, context: StepContext): Promise<void> {
  const ordinal = ordinalOfPod(context.cluster.metadata.name, step.pod) ?? 0;
  await send(step, context, {
    mode: "Adopt",
    memberId: step.memberId,
    etcdClusterId: step.clusterId,
    formerClusterUid: step.formerUid,
    initialCluster: [initialMember(context.cluster, ordinal)],
  });
}

/** Sends the permit that lets a pod join as a learner that is already in the member list. */
export async function grantJoin(step: GrantJoin, context: StepContext): Promise<void> {
  const { members = [], recorded, partner } = context.observation;
  if (recorded.clusterId === undefined) throw new StepError("cannot join a member: the cluster ID is not known yet");
  // A learner that replaces a voter has the same ordinal as that voter, so the two share one entry.
  const ordinals = new Set(members.flatMap(({ ordinal }) => (ordinal === undefined ? [] : [ordinal])));
  await send(step, context, {
    mode: "Join",
    memberId: step.memberId,
    etcdClusterId: recorded.clusterId,
    initialCluster: [
      ...[...ordinals].toSorted((a, b) => a - b).map((ordinal) => initialMember(context.cluster, ordinal)),
      ...members
        .filter(isProbedExternal)
        .map(({ id, name, peerUrls = [] }) => ({ name: name === "" ? id : name, peerUrls })),
      ...(partner?.role === "Standby" ? primaryMembers(partner) : []),
    ],
  });
}

/** A joining member asks these for the member list. */
function primaryMembers({ name: site, namespace, pods }: Partner): Permit["initialCluster"] {
  const serving = pods.filter(({ running }) => running?.healthy);
  return serving.map(({ name, ordinal }) => ({ name, peerUrls: [peerUrl({ name: site, namespace }, ordinal)] }));
}

function initialMember(cluster: EtcdCluster, ordinal: number): Permit["initialCluster"][number] {
  return { name: podName(cluster.metadata.name, ordinal), peerUrls: [joiningPeerUrl(cluster, ordinal)] };
}

async function send(
  step: GrantSeed | GrantAdopt | GrantJoin,
  context: StepContext,
  terms: Omit<Permit, "clusterUid" | "podName" | "podUid" | "token" | "issuedAt">,
): Promise<void> {
  const { dependencies, cluster } = context;
  const [incarnation, issuedAt] = [incarnationOf(cluster), timestamp(dependencies.clock.unixMs())];
  const permit = {
    clusterUid: incarnation,
    podName: step.pod,
    podUid: step.podUid,
    token: incarnation,
    issuedAt,
    ...terms,
  };
  const { peer } = addressOf(step, context);
  const result = await sendPermit(peer, dependencies.signer.sign(permit), clusterPeers(dependencies, cluster));
  if (result.kind === "Refused") throw new StepError(`${permit.podName} rejected its permit: ${result.message}`);
  if (result.kind === "Unreachable")
    throw new StepError(`cannot deliver the permit to ${permit.podName}: ${result.message}`);
}
