import { styleText } from "node:util";
import type { Command } from "commander";
import { backupScheduleKind } from "../../kube/kvorum-kinds.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import { scrapeMembers } from "../members/member-metrics.ts";
import { outputOption, serialize, type OutputFormat } from "../output.ts";
import type { OpenSession, Session } from "../session.ts";
import { setupProblems } from "../standby/setup-problems.ts";
import { clusterSummary, type StatusInputs } from "../status/cluster-summary.ts";
import { expiredLease } from "../status/expired-lease.ts";
import { ignoreForbidden } from "../status/stale-status.ts";
import { statusText, type Colorize } from "../status/status-text.ts";

/** Registers `kubectl kvorum status CLUSTER`. The command reads no Secret. */
export function addStatus(program: Command, open: OpenSession): void {
  program
    .command("status")
    .description("show the members, space, certificates and backups, and what to do about any problem")
    .argument("<cluster>")
    .addOption(outputOption())
    .action(async (name: string, { output }: { readonly output?: OutputFormat }) => {
      const session = await open();
      const inputs = await collectStatusInputs(session, await session.cluster(name));
      const summary = clusterSummary(inputs);
      const { stdout } = session.streams;
      // styleText adds no color unless the stream is a terminal that supports it.
      const paint: Colorize = (style, text) => styleText(style, text, { stream: stdout });
      stdout.write(output ? serialize(summary, output) : statusText(summary, inputs.nowMs, paint));
    });
}

/** Collects the inputs of the summary. Only the EtcdCluster is required, so a user with fewer permissions sees less. */
export async function collectStatusInputs(session: Session, cluster: EtcdCluster): Promise<StatusInputs> {
  const { name } = cluster.metadata;
  const [pods, schedules, lease, setup] = await Promise.all([
    session.pods(name).catch(ignoreForbidden),
    session.list(backupScheduleKind).catch(ignoreForbidden),
    expiredLease(session),
    setupProblems(session, cluster),
  ]);
  return {
    cluster,
    pods,
    expiredLease: lease,
    setupProblems: setup,
    schedules: schedules?.filter(({ spec }) => spec.clusterRef.name === name),
    scrapes: pods ? await scrapeMembers(session, pods) : { texts: new Map(), failures: ["you may not list pods"] },
    nowMs: Date.now(),
  };
}
