import type { Command } from "commander";
import { statefulSetKind } from "../../kube/kinds.ts";
import { RESTARTS_WAIT } from "../../types/condition-reason.ts";
import { findCondition } from "../../types/condition.ts";
import { ANNOTATIONS, statefulSetName } from "../../types/names.ts";
import { changeCommand, makeChange, type ChangeFlags } from "../change.ts";
import { clusterProgress, requireActive, rereadCluster, withdrawn } from "../follow.ts";
import type { OpenSession } from "../session.ts";

const FAILURES = ["RolloutStalled", "RolloutBlocked", "RenewalBlocked"] as const;

/** `kubectl kvorum restart CLUSTER`. It writes what `kubectl rollout restart` writes, and the operator restarts the pods. */
export function addRestart(program: Command, open: OpenSession): void {
  const command = program
    .command("restart")
    .description("restart the members one at a time, the leader last")
    .argument("<cluster>");
  changeCommand(command).action(async (name: string, flags: ChangeFlags) => {
    const session = await open();
    const cluster = await session.cluster(name);
    requireActive(cluster);
    if (cluster.spec.replicas < 3) session.note(`warning: ${name} is briefly unavailable during each restart`);
    const object = await session.client.get(statefulSetKind, session.key(statefulSetName(name)));
    const requestedAt = new Date().toISOString();
    const annotations = { [ANNOTATIONS.restartedAt]: requestedAt };
    Object.assign(object.spec?.template.metadata?.annotations ?? {}, annotations);
    const former = new Set((await session.pods(name)).map(({ metadata }) => metadata.uid));
    await makeChange(session, flags, {
      writes: [{ kind: statefulSetKind, object, patch: { spec: { template: { metadata: { annotations } } } } }],
      progress: async () => {
        const now = await rereadCluster(session, cluster);
        const set = await session.client.find(statefulSetKind, session.key(object.metadata.name));
        const isDone = (await session.pods(name)).every(({ metadata }) => !former.has(metadata.uid));
        if (!isDone && set?.spec?.template.metadata?.annotations?.[ANNOTATIONS.restartedAt] !== requestedAt)
          return withdrawn(now, "the restart was undone, or replaced by a later one");
        const result = isDone ? `all members of ${name} have restarted` : undefined;
        const isHeld = !isDone && findCondition(now.status?.conditions, "Ready")?.message.includes(RESTARTS_WAIT);
        return clusterProgress(now, isHeld ? [...FAILURES, "ExpansionStalled"] : FAILURES, result);
      },
    });
  });
}
