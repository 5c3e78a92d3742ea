import type { Command } from "commander";
import { statefulSetKind } from "../../kube/kinds.ts";
import { ANNOTATIONS, statefulSetName } from "../../types/names.ts";
import { changeCommand, makeChange, type ChangeFlags } from "../change.ts";
import { clusterProgress, requireActive } from "../follow.ts";
import type { OpenSession } from "../session.ts";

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
    const annotations = { [ANNOTATIONS.restartedAt]: new Date().toISOString() };
    Object.assign(object.spec?.template.metadata?.annotations ?? {}, annotations);
    const former = new Set((await session.pods(name)).map(({ metadata }) => metadata.uid));
    await makeChange(session, flags, {
      writes: [{ kind: statefulSetKind, object, patch: { spec: { template: { metadata: { annotations } } } } }],
      progress: async () => {
        const isDone = (await session.pods(name)).every(({ metadata }) => !former.has(metadata.uid));
        const result = isDone ? `all members of ${name} have restarted` : undefined;
        return clusterProgress(
          await session.cluster(name),
          ["RolloutStalled", "RolloutBlocked", "RenewalBlocked"],
          result,
        );
      },
    });
  });
}
