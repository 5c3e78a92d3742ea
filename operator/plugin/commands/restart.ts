import type { Command } from "commander";
import { statefulSetKind } from "../../kube/kinds.ts";
import { quotaBytes, quotaFromCommand } from "../../resources/pod/server-arguments.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import { ANNOTATIONS, statefulSetName } from "../../types/names.ts";
import { addChangeFlags, makeChange, type ChangeFlags } from "../change.ts";
import { clusterProgress, requireActive, rereadCluster, canceledProgress } from "../follow.ts";
import type { MemberPod, OpenSession } from "../session.ts";
import { warnIfStale } from "../status/stale-status.ts";

const FAILURE_REASONS = ["RolloutStalled", "RolloutBlocked", "RenewalBlocked"] as const;

/**
 * Registers `kubectl kvorum restart CLUSTER`. The command sets the same annotation as `kubectl rollout restart`, and
 * the operator restarts the pods.
 */
export function addRestart(program: Command, open: OpenSession): void {
  const command = program
    .command("restart")
    .description("restart the members one at a time, the leader last")
    .argument("<cluster>");
  addChangeFlags(command).action(async (name: string, flags: ChangeFlags) => {
    const session = await open();
    const cluster = await session.cluster(name);
    await warnIfStale(session, cluster);
    requireActive(cluster);
    if (cluster.spec.replicas < 3) session.printNote(`warning: ${name} is briefly unavailable during each restart`);
    const object = await session.client.get(statefulSetKind, session.key(statefulSetName(name)));
    const requestedAt = new Date().toISOString();
    const annotations = { [ANNOTATIONS.restartedAt]: requestedAt };
    Object.assign(object.spec?.template.metadata?.annotations ?? {}, annotations);
    const originalUids = new Set((await session.pods(name)).map(({ metadata }) => metadata.uid));
    await makeChange(session, flags, {
      writes: [{ kind: statefulSetKind, object, patch: { spec: { template: { metadata: { annotations } } } } }],
      progress: async () => {
        const current = await rereadCluster(session, cluster);
        const statefulSet = await session.client.find(statefulSetKind, session.key(object.metadata.name));
        const pods = await session.pods(name);
        const isDone = pods.every(({ metadata }) => !originalUids.has(metadata.uid));
        if (!isDone && statefulSet?.spec?.template.metadata?.annotations?.[ANNOTATIONS.restartedAt] !== requestedAt)
          return canceledProgress(current, "the restart was undone, or replaced by a later one");
        const result = isDone ? `all members of ${name} have restarted` : undefined;
        const isDelayed = !isDone && pods.some((pod) => awaitsHigherQuota(current, pod));
        return clusterProgress(current, isDelayed ? [...FAILURE_REASONS, "ExpansionStalled"] : FAILURE_REASONS, result);
      },
    });
  });
}

/**
 * Checks whether the spec raises a pod's quota. The operator then restarts no pod until the volumes are large enough,
 * so a stalled expansion blocks the restart. Otherwise the operator restarts the pods despite the expansion.
 */
function awaitsHigherQuota({ spec }: EtcdCluster, pod: MemberPod): boolean {
  const preservedBytes = quotaFromCommand(pod.spec?.containers.flatMap(({ command = [] }) => command) ?? []);
  return preservedBytes !== undefined && quotaBytes(spec, { preservedBytes }) > preservedBytes;
}
