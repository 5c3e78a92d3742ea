import { disableAuth, enableAuth } from "../../../etcd/authentication.ts";
import type { MemberClients } from "../../../etcd/endpoint-clients.ts";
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
import type {
  AddLearner,
  Defragment,
  DisableAuth,
  DisarmCorrupt,
  DisarmNoSpace,
  EnableAuth,
  FinishReplace,
  MoveLeader,
  Promote,
  RemoveMember,
  ResetPeerUrl,
  StartReplace,
  Switchover,
} from "../../../plan/cluster/step.ts";
import type { EtcdCluster } from "../../../types/cluster/etcd-cluster.ts";
import { joiningPeerUrl } from "../../../types/cluster/takeover-state.ts";
import { peerUrl } from "../../../types/names.ts";
import { clusterClients } from "../cluster-clients.ts";
import type { ControllerDependencies } from "../../controller-dependencies.ts";
import { clientEndpoint } from "../observe/probe-members.ts";
import type { Observed } from "../observe/observe-cluster.ts";
import { StepError } from "./step-error.ts";
import { dependsOnPartner } from "../../../plan/cluster/partner/observed-partner.ts";
import { findDifferingUser } from "../../user/find-differing-user.ts";
import { recordStandbyUsers } from "../../user/record-from-standby.ts";

/** A step that calls the etcd API to change the membership, the leader or authentication, or to free space. */
export type MemberStep =
  | AddLearner
  | Promote
  | MoveLeader
  | RemoveMember
  | ResetPeerUrl
  | StartReplace
  | FinishReplace
  | Switchover
  | EnableAuth
  | DisableAuth
  | Defragment
  | DisarmNoSpace
  | DisarmCorrupt;

type Client = ReturnType<MemberClients["clientFor"]>;

/** The result of a step: done, or not possible yet for a reason that resolves itself. */
export type StepOutcome = { readonly kind: "Done" } | { readonly kind: "NotYet"; readonly cause: string };

/** The outcome of a step that succeeded. */
export const DONE: StepOutcome = { kind: "Done" };

/** Executes a step through the cluster's etcd API. Every step is safe to repeat. */
export async function changeMembers(
  dependencies: ControllerDependencies,
  cluster: EtcdCluster,
  step: MemberStep,
  observed: Observed,
): Promise<StepOutcome> {
  const clients = clusterClients(dependencies, cluster);
  const anyVoter = (): Client => observed.preferredClient?.() ?? clients.clientFor(...voterEndpoints(observed));
  const leader = (): Client => clients.clientFor(leaderEndpoint(observed));
  switch (step.kind) {
    case "AddLearner":
      if (dependsOnPartner(observed.observation))
        return toOutcome(await addStandbyMember(anyVoter(), peerUrl(cluster.metadata, step.ordinal)));
      return toOutcome(await addLearner(anyVoter(), joiningPeerUrl(cluster, step.ordinal)));
    case "Promote":
      return toOutcome(await promoteLearner(anyVoter(), step.memberId), (promotion) => promotion === "Promoted");
    case "MoveLeader":
      return toOutcome(
        await moveLeader(
          observed.preferredClient?.() ?? clients.clientFor(endpointAt(observed, step.from.ordinal)),
          step.to.memberId,
        ),
      );
    case "RemoveMember":
      return toOutcome(await removeMember(anyVoter(), step.memberId));
    case "ResetPeerUrl":
      return toOutcome(await updatePeerUrl(anyVoter(), step.memberId, peerUrl(cluster.metadata, step.ordinal)));
    case "StartReplace":
      return toOutcome(await replaceMember(leader(), step.memberId, peerUrl(cluster.metadata, step.ordinal)));
    case "FinishReplace": {
      const replaced = await replaceMember(leader(), step.memberId, peerUrl(cluster.metadata, step.ordinal));
      return toOutcome(replaced, ({ phase }) => phase === "Replaced");
    }
    case "Switchover": {
      await recordStandbyUsers(dependencies, cluster);
      const user = await findDifferingUser(dependencies, cluster);
      if (user !== undefined) return { kind: "NotYet", cause: `give EtcdUser ${user} the primary's spec and password` };
      return toOutcome(await switchOver(anyVoter(), step.number));
    }
    case "EnableAuth":
      return toOutcome(await enableAuth(anyVoter()));
    case "DisableAuth":
      return toOutcome(await disableAuth(anyVoter()));
    case "Defragment":
      return toOutcome(await startDefragmentation(clients.clientFor(endpointAt(observed, step.ordinal))));
    case "DisarmCorrupt":
      return toOutcome(await disarmCorrupt(clients.clientFor(endpointAt(observed, step.ordinal)), step.memberId));
    case "DisarmNoSpace":
      return toOutcome(await disarmNoSpace(anyVoter()));
  }
}

/**
 * Transient failures: members have not been connected for long enough since the last change, or are electing a leader.
 */
const TRANSIENT_FAILURES: ReadonlySet<EtcdFailureKind> = new Set(["Refused", "NotLeader", "NoQuorum"]);

/**
 * Converts an etcd result into a step outcome. The server decides whether a change is possible at the moment, so
 * `NotYet` means that the step is retried.
 */
function toOutcome<T>(result: EtcdResult<T>, isDone: (value: T) => boolean = () => true): StepOutcome {
  if (result.ok) return isDone(result.value) ? DONE : { kind: "NotYet", cause: "it has not caught up yet" };
  const { kind, message } = result.failure;
  if (TRANSIENT_FAILURES.has(kind))
    return { kind: "NotYet", cause: `the cluster does not accept the change yet (${message})` };
  throw new StepError(message);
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

function leaderEndpoint(observed: Observed): string {
  const leader = observed.observation.pods.find(({ process }) => process.kind === "Running" && process.isLeader);
  if (!leader) throw new StepError("the cluster has no leader, and only the leader can replace a member");
  return endpointAt(observed, leader.ordinal);
}

function endpointAt({ objects }: Observed, ordinal: number | undefined): string {
  if (ordinal === undefined) throw new StepError("the member does not belong to a pod of this cluster");
  const address = findEndpoint(objects, ordinal);
  if (address === undefined) throw new StepError(`the pod with ordinal ${String(ordinal)} has no IP address`);
  return address;
}

function findEndpoint({ pods }: Observed["objects"], ordinal: number): string | undefined {
  const found = pods.find((entry) => entry.ordinal === ordinal);
  return found && clientEndpoint(found.pod);
}
