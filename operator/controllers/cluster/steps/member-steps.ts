import { disableAuth, enableAuth } from "../../../etcd/authentication.ts";
import type { MemberClient } from "../../../etcd/endpoint-clients.ts";
import type { EtcdFailureKind, EtcdResult } from "../../../etcd/etcd-failure.ts";
import { disarmCorrupt, disarmNoSpace, startDefragmentation } from "../../../etcd/maintenance.ts";
import {
  addLearner,
  addStandbyMember,
  moveLeader,
  promoteLearner,
  removeMember,
  replaceMember,
  switchOver,
  updatePeerUrl,
} from "../../../etcd/member-operations.ts";
import { dependsOnPartner } from "../../../plan/cluster/partner/observed-partner.ts";
import { joiningPeerUrl } from "../../../types/cluster/takeover-state.ts";
import { peerUrl } from "../../../types/names.ts";
import { findDifferingUser } from "../../user/find-differing-user.ts";
import { recordStandbyUsers } from "../../user/record-from-standby.ts";
import { clusterClients } from "../cluster-clients.ts";
import { deleteRevocations } from "../../user/stored-revocations.ts";
import type { Observed } from "../observe/observe-cluster.ts";
import { clientEndpoint } from "../observe/probe-members.ts";
import { StepError } from "./step-error.ts";
import type { NotYet, StepContext, StepExecutors } from "./step-executor.ts";

/** The steps that call the etcd API to change the membership, the leader or authentication, or to free space. */
export const MEMBER_STEPS = {
  AddLearner: ({ ordinal }, context) =>
    dependsOnPartner(context.observation)
      ? toOutcome(addStandbyMember(anyVoter(context), peerUrl(context.cluster.metadata, ordinal)))
      : toOutcome(addLearner(anyVoter(context), joiningPeerUrl(context.cluster, ordinal))),
  Promote: ({ memberId }, context) =>
    toOutcome(promoteLearner(anyVoter(context), memberId), (promotion) => promotion === "Promoted"),
  MoveLeader: ({ from, to }, context) =>
    toOutcome(moveLeader(context.preferredClient?.() ?? clientAt(context, from.ordinal), to.memberId)),
  RemoveMember: ({ memberId }, context) => toOutcome(removeMember(anyVoter(context), memberId)),
  ResetPeerUrl: ({ memberId, ordinal }, context) =>
    toOutcome(updatePeerUrl(anyVoter(context), memberId, peerUrl(context.cluster.metadata, ordinal))),
  StartReplace: ({ memberId, ordinal }, context) =>
    toOutcome(replaceMember(leader(context), memberId, peerUrl(context.cluster.metadata, ordinal))),
  FinishReplace: ({ memberId, ordinal }, context) =>
    toOutcome(
      replaceMember(leader(context), memberId, peerUrl(context.cluster.metadata, ordinal)),
      ({ phase }) => phase === "Replaced",
    ),
  async Switchover({ number }, context) {
    await recordStandbyUsers(context.dependencies, context.cluster);
    const user = await findDifferingUser(context.dependencies, context.cluster);
    if (user !== undefined) return { cause: `give EtcdUser ${user} the primary's spec and password` };
    await deleteRevocations(context.dependencies, context.cluster);
    return toOutcome(switchOver(anyVoter(context), number));
  },
  EnableAuth: (_, context) => toOutcome(enableAuth(anyVoter(context))),
  DisableAuth: (_, context) => toOutcome(disableAuth(anyVoter(context))),
  Defragment: ({ ordinal }, context) => toOutcome(startDefragmentation(clientAt(context, ordinal))),
  DisarmCorrupt: ({ ordinal, memberId }, context) => toOutcome(disarmCorrupt(clientAt(context, ordinal), memberId)),
  DisarmNoSpace: (_, context) => toOutcome(disarmNoSpace(anyVoter(context))),
} satisfies Partial<StepExecutors>;

/**
 * Transient failures: members have not been connected for long enough since the last change, or are electing a leader.
 */
const TRANSIENT_FAILURES: ReadonlySet<EtcdFailureKind> = new Set(["Refused", "NotLeader", "NoQuorum"]);

/**
 * Converts an etcd result into a step outcome. The server decides whether a change is possible at the moment, so
 * `NotYet` means that the step is retried.
 */
async function toOutcome<T>(
  call: Promise<EtcdResult<T>>,
  isDone: (value: T) => boolean = () => true,
): Promise<NotYet | void> {
  const result = await call;
  if (result.ok) return isDone(result.value) ? undefined : { cause: "it has not caught up yet" };
  const { kind, message } = result.failure;
  if (TRANSIENT_FAILURES.has(kind)) return { cause: `the cluster does not accept the change yet (${message})` };
  throw new StepError(message);
}

function anyVoter(context: StepContext): MemberClient {
  return (
    context.preferredClient?.() ??
    clusterClients(context.dependencies, context.cluster).clientFor(...voterEndpoints(context))
  );
}

/**
 * Returns the client URLs of the healthy voters. The leader is first, because any other member must forward the change
 * to it.
 */
function voterEndpoints({ observation, objects }: Observed): readonly string[] {
  const voters = observation.pods.flatMap(({ ordinal, process }) =>
    process.kind === "Running" && process.healthy && !process.isLearner
      ? [{ ordinal, isLeader: process.isLeader }]
      : [],
  );
  const endpoints = voters
    .toSorted((a, b) => Number(b.isLeader) - Number(a.isLeader))
    .flatMap(({ ordinal }) => findEndpoint(objects, ordinal) ?? []);
  if (endpoints.length === 0) throw new StepError("no healthy voter is available to make the change");
  return endpoints;
}

function leader(context: StepContext): MemberClient {
  const pod = context.observation.pods.find(({ process }) => process.kind === "Running" && process.isLeader);
  if (!pod) throw new StepError("the cluster has no leader, and only the leader can replace a member");
  return clientAt(context, pod.ordinal);
}

function clientAt({ dependencies, cluster, objects }: StepContext, ordinal: number | undefined): MemberClient {
  if (ordinal === undefined) throw new StepError("the member does not belong to a pod of this cluster");
  const address = findEndpoint(objects, ordinal);
  if (address === undefined) throw new StepError(`the pod with ordinal ${String(ordinal)} has no IP address`);
  return clusterClients(dependencies, cluster).clientFor(address);
}

function findEndpoint({ pods }: Observed["objects"], ordinal: number): string | undefined {
  const found = pods.find((entry) => entry.ordinal === ordinal);
  return found && clientEndpoint(found.pod);
}
