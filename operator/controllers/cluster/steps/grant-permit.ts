import { sendPermit } from "../../../etcd/identity.ts";
import type { Permit } from "../../../etcd/permit.ts";
import { isProbedExternal } from "../../../plan/cluster/member-pod.ts";
import type { Member } from "../../../plan/cluster/observation.ts";
import type { GrantAdopt, GrantJoin, GrantSeed } from "../../../plan/cluster/step.ts";
import { accessToCorrect, restoredAuth } from "../../../plan/user/restored-auth.ts";
import { podTlsMode } from "../../../resources/tls/tls-mode.ts";
import { pendingAccess, type PendingAccess } from "../../../types/cluster/pending-access.ts";
import { incarnationOf } from "../../../types/cluster/incarnation.ts";
import { timestamp } from "../../../types/condition.ts";
import type { EtcdCluster } from "../../../types/cluster/etcd-cluster.ts";
import type { HexId } from "../../../types/hex-id.ts";
import { joiningPeerUrl } from "../../../types/cluster/takeover-state.ts";
import { ordinalOfPod, peerUrl, podName } from "../../../types/names.ts";
import { clusterPeers } from "../cluster-clients.ts";
import type { ClusterObjects } from "../cluster-objects.ts";
import type { ControllerDependencies } from "../../controller-dependencies.ts";
import { peerEndpoint } from "../observe/probe-members.ts";
import { currentRevocations } from "../../user/stored-revocations.ts";
import { recordStatus } from "./record-status.ts";
import { StepError } from "./step-error.ts";
import type { Partner } from "../../../plan/cluster/partner/observed-partner.ts";

/**
 * Sends the permit that lets a pod become the seed: the first member, which bootstraps a one-member cluster from an
 * empty or a restored volume. A permit is a signed message to the pod's peer port. A new member does not start without
 * one.
 */
export async function grantSeed(
  dependencies: ControllerDependencies,
  cluster: EtcdCluster,
  { pod, podUid, mode }: GrantSeed,
  objects: ClusterObjects,
): Promise<void> {
  const ordinal = ordinalOfPod(cluster.metadata.name, pod) ?? 0;
  const initialCluster = [initialMember(cluster, ordinal)];
  const tls = podTlsMode(objects.pods.find((seed) => seed.pod.metadata.uid === podUid)?.pod);
  // Without TLS, the operator manages no users.
  const pending = mode === "Restore" && tls !== "Disabled" ? await recordAccess(dependencies, cluster) : undefined;
  const holdsClients = pending && (restoredAuth(cluster, pending, tls) === true ? "Always" : "WithAuth");
  const permit = { ...permitBase(dependencies, cluster, pod, podUid), mode, initialCluster };
  await send(dependencies, cluster, { ...permit, ...(holdsClients && { holdsClients }) }, objects);
}

/** Records what has to be corrected in the seed's data, unless an earlier permit for that data has done so. */
async function recordAccess(
  dependencies: ControllerDependencies,
  cluster: EtcdCluster,
): Promise<PendingAccess | undefined> {
  const recorded = pendingAccess(cluster);
  if (recorded) return recorded;
  const pending = accessToCorrect(cluster, await currentRevocations(dependencies, cluster));
  if (pending) await recordStatus(dependencies, cluster, { pendingAccess: pending });
  return pending;
}

/** Sends the permit that lets a pod restart the member on a volume that was adopted from an earlier EtcdCluster. */
export async function grantAdopt(
  dependencies: ControllerDependencies,
  cluster: EtcdCluster,
  { pod, podUid, memberId, clusterId, formerUid }: GrantAdopt,
  objects: ClusterObjects,
): Promise<void> {
  const ordinal = ordinalOfPod(cluster.metadata.name, pod) ?? 0;
  const permit: Permit = {
    ...permitBase(dependencies, cluster, pod, podUid),
    mode: "Adopt",
    memberId,
    etcdClusterId: clusterId,
    formerClusterUid: formerUid,
    initialCluster: [initialMember(cluster, ordinal)],
  };
  await send(dependencies, cluster, permit, objects);
}

/** Sends the permit that lets a pod join as a learner that is already in the member list. */
export async function grantJoin(
  dependencies: ControllerDependencies,
  cluster: EtcdCluster,
  { pod, podUid, memberId }: GrantJoin,
  {
    objects,
    members,
    partner,
    clusterId,
  }: {
    readonly objects: ClusterObjects;
    readonly members: readonly Member[];
    readonly partner: Partner | undefined;
    readonly clusterId: HexId;
  },
): Promise<void> {
  // A learner that replaces a voter has the same ordinal as that voter, so the two share one entry.
  const ordinals = new Set(members.flatMap(({ ordinal }) => (ordinal === undefined ? [] : [ordinal])));
  const permit: Permit = {
    ...permitBase(dependencies, cluster, pod, podUid),
    mode: "Join",
    memberId,
    etcdClusterId: clusterId,
    initialCluster: [
      ...[...ordinals].toSorted((a, b) => a - b).map((ordinal) => initialMember(cluster, ordinal)),
      ...members
        .filter(isProbedExternal)
        .map(({ id, name, peerUrls = [] }) => ({ name: name === "" ? id : name, peerUrls })),
      ...(partner?.role === "Standby" ? primaryMembers(partner) : []),
    ],
  };
  await send(dependencies, cluster, permit, objects);
}

/** A joining member asks these for the member list. */
function primaryMembers({ name: site, namespace, pods }: Partner): Permit["initialCluster"] {
  const serving = pods.filter(({ running }) => running?.healthy);
  return serving.map(({ name, ordinal }) => ({ name, peerUrls: [peerUrl({ name: site, namespace }, ordinal)] }));
}

function permitBase(
  { clock }: ControllerDependencies,
  cluster: EtcdCluster,
  pod: string,
  podUid: string,
): Pick<Permit, "clusterUid" | "podName" | "podUid" | "token" | "issuedAt"> {
  const incarnation = incarnationOf(cluster);
  return { clusterUid: incarnation, podName: pod, podUid, token: incarnation, issuedAt: timestamp(clock.unixMs()) };
}

function initialMember(cluster: EtcdCluster, ordinal: number): Permit["initialCluster"][number] {
  return { name: podName(cluster.metadata.name, ordinal), peerUrls: [joiningPeerUrl(cluster, ordinal)] };
}

async function send(
  dependencies: ControllerDependencies,
  cluster: EtcdCluster,
  permit: Permit,
  { pods }: ClusterObjects,
): Promise<void> {
  const pod = pods.find(({ pod: { metadata } }) => metadata.uid === permit.podUid)?.pod;
  const endpoint = pod && peerEndpoint(pod);
  if (endpoint === undefined)
    throw new StepError(`cannot send a permit to ${permit.podName}: the pod has no IP address`);
  const result = await sendPermit(endpoint, dependencies.signer.sign(permit), clusterPeers(dependencies, cluster));
  if (result.kind === "Refused") throw new StepError(`${permit.podName} rejected its permit: ${result.message}`);
  if (result.kind === "Unreachable")
    throw new StepError(`cannot deliver the permit to ${permit.podName}: ${result.message}`);
}
