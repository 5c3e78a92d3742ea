import type { ClusterReason } from "../../../types/cluster/condition-reason.ts";
import type { RunningMember } from "../../../types/cluster/running-member.ts";
import { findCondition, type Condition, type ConditionUpdate } from "../../../types/condition.ts";
import { podName, policyConfigName } from "../../../types/names.ts";
import { ordinalsWithoutPod } from "../member-pod.ts";
import type { Observation, Pod } from "../observation.ts";
import { refusalKey } from "../refusal-backoff.ts";
import { sizeText } from "../space/member-space.ts";
import { memberPods } from "../storage/kept-copies.ts";

const type = "PolicyApplied";

type Update = ConditionUpdate<typeof type> & { readonly reason: ClusterReason };
type RunningPod = Pod & { readonly process: RunningMember };

/**
 * Computes the PolicyApplied condition from the checksums that the members report. Returns an empty list if the cluster
 * should not have the condition, because its spec has no policy and no member enforces one.
 */
export function policyCondition(observation: Observation, previous: readonly Condition[] = []): readonly Update[] {
  const { policy, pods } = observation;
  if (!policy) return [];
  if ("error" in policy.desired) {
    const effect = policy.hasStoredPolicy ? "The previous policy stays in force" : "No policy is in force";
    return [notApplied("PolicyInvalid", `${policy.desired.error}. ${effect}`)];
  }
  const { checksum } = policy.desired;
  const running = pods.filter((pod): pod is RunningPod => pod.process.kind === "Running");
  const behind = running.filter(({ process }) => {
    const loaded = process.policy?.checksum;
    return loaded !== checksum && (policy.isRequested || loaded !== undefined);
  });
  if (!policy.isRequested && behind.length === 0) return [];
  return [
    refusedConfig(observation) ??
      (behind.length > 0 ? membersBehind(observation, behind) : undefined) ??
      otherMembers(observation) ??
      silentMembers(observation, running, findCondition(previous, type)) ??
      unidentifiedUsers(observation) ??
      missingCompaction(running) ??
      applied(running),
  ];
}

function refusedConfig({ cluster, refusals }: Observation): Update | undefined {
  const key = refusalKey({ kind: "ApplyObject", object: "ConfigMap", name: policyConfigName(cluster.name) });
  const refusal = refusals.find((candidate) => candidate.key === key);
  return refusal && notApplied(refusal.reason, refusal.message);
}

function membersBehind({ cluster }: Observation, behind: readonly RunningPod[]): Update {
  const rejecting = behind.find(({ process }) => process.policy?.error !== undefined);
  if (rejecting) {
    const cause = rejecting.process.policy?.error ?? "";
    return notApplied("PolicyRejected", `${rejecting.name} keeps its previous policy, and rejects the file: ${cause}`);
  }
  if (cluster.paused)
    return notApplied("PolicyPending", `the policy reaches ${names(behind)} when spec.paused is unset`);
  const withoutFile = behind.filter(({ process }) => process.policy?.checksum === undefined);
  return notApplied(
    "PolicyPending",
    withoutFile.length > 0
      ? `waiting for ${names(withoutFile)} to restart with the policy file; later changes need no restart`
      : `waiting for the kubelet to update the policy file of ${names(behind)}, which normally takes up to 90 seconds`,
  );
}

/** Reports the members that are not pods of this cluster, such as those of the etcd in a takeover. */
function otherMembers({ members, takeOver }: Observation): Update | undefined {
  if (!members && takeOver?.hasBegun)
    return notApplied("PolicyPending", "the takeover is not finished, and the members of the etcd lack the policy");
  const others = (members ?? []).filter(({ ordinal }) => ordinal === undefined).map(({ id, name }) => name || id);
  if (others.length === 0) return undefined;
  return notApplied(
    "PolicyPending",
    `these members are not pods of this cluster, and lack its policy: ${others.join(", ")}`,
  );
}

/**
 * Reports the pods whose policy is unknown. A restart does not count if all members have reported the policy of the
 * current spec, because the new pod reads the same file.
 */
function silentMembers(
  observation: Observation,
  running: readonly RunningPod[],
  previous: Condition | undefined,
): Update | undefined {
  const { cluster } = observation;
  if (running.length === 0) {
    const reason = cluster.desired === 0 ? "Hibernated" : "PolicyPending";
    return { type, status: "Unknown", reason, message: "no member reports its policy; a member loads it at its start" };
  }
  const silent = [
    ...memberPods(observation)
      .filter(({ process }) => process.kind !== "Running")
      .map(({ name }) => name),
    ...ordinalsWithoutPod(observation).map((ordinal) => podName(cluster.name, ordinal)),
  ];
  const wasApplied = previous?.status === "True" && previous.observedGeneration === cluster.generation;
  if (silent.length === 0 || wasApplied) return undefined;
  const message = `the running members have the current policy; waiting for a report from ${silent.join(", ")}`;
  return { type, status: "Unknown", reason: "PolicyPending", message };
}

/** A call has a user only if authentication is enabled, or if it has a client certificate. */
function unidentifiedUsers({ cluster, policy }: Observation): Update | undefined {
  if (!policy?.namesUsers || cluster.tls.mode !== "Disabled" || cluster.auth?.isEnabled === true) return undefined;
  const cause = "its entries and rules with a user never apply, because no call has a user without TLS";
  const remedy = "set spec.tls.mode to Required and give each user an EtcdUser, or select by prefix";
  return {
    type,
    status: "True",
    reason: "UsersUnidentified",
    message: `the members have the current policy, but ${cause}: ${remedy}`,
  };
}

function missingCompaction(running: readonly RunningPod[]): Update | undefined {
  if (!running.some(({ process }) => process.policy?.lacksCompaction === true)) return undefined;
  const cause = "nothing compacts the history, which its quotas do not count, so one tenant can fill the cluster";
  const remedy = "set spec.server.autoCompaction, such as {retention: 5m}";
  const message = `the members have the current policy, but ${cause}: ${remedy}`;
  return { type, status: "True", reason: "HistoryUnbounded", message };
}

function applied(running: readonly RunningPod[]): Update {
  const message = "the members have the current policy";
  const committedBytes = Math.max(...running.map(({ process }) => process.policy?.committedBytes ?? 0));
  const quotaBytes = Math.min(...running.map(({ process }) => process.dbSizeQuota ?? Infinity));
  if (committedBytes <= quotaBytes) return { type, status: "True", reason: "PolicyLoaded", message };
  const sizes = `its byte quotas add up to ${sizeText(committedBytes)}, and the cluster's quota is ${sizeText(quotaBytes)}`;
  const remedy = "lower their quotas, or increase spec.storage.size and spec.server.quotaBackendBytes";
  return {
    type,
    status: "True",
    reason: "QuotasOvercommitted",
    message: `${message}, but ${sizes}. The tenants can fill the cluster together: ${remedy}`,
  };
}

function notApplied(reason: ClusterReason, message: string): Update {
  return { type, status: "False", reason, message };
}

function names(pods: readonly Pod[]): string {
  return pods.map(({ name }) => name).join(", ");
}
