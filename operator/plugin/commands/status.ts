import { styleText } from "node:util";
import type { Command } from "commander";
import { serviceKind } from "../../kube/kinds.ts";
import { backupScheduleKind, restoreKind, userKind } from "../../kube/kvorum-kinds.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import { scrapeMembers } from "../members/member-metrics.ts";
import { outputOption, serialize, type OutputFormat } from "../output.ts";
import type { OpenSession, Session } from "../session.ts";
import { LINK_LABEL } from "../standby/link-service.ts";
import { readFixedClasses } from "../status/auto-grow-problems.ts";
import { clusterSummary } from "../status/cluster-summary.ts";
import { expiredLease } from "../status/expired-lease.ts";
import type { StatusInputs } from "../status/problems.ts";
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
      const cluster = await session.cluster(name);
      // A report shares the other inputs. It must not read EtcdUsers, nor name the user's kubeconfig.
      const [inputs, allUsers] = await Promise.all([
        collectStatusInputs(session, cluster),
        session.list(userKind).catch(ignoreForbidden),
      ]);
      const users = allUsers?.filter(({ spec }) => spec.clusterRef.name === name);
      const summary = clusterSummary({ ...inputs, users, kubectlFlags: session.kubectlFlags });
      const { stdout } = session.streams;
      // styleText adds no color unless the stream is a terminal that supports it.
      const paint: Colorize = (style, text) => styleText(style, text, { stream: stdout });
      stdout.write(output ? serialize(summary, output) : statusText(summary, inputs.nowMs, paint));
    });
}

/** Collects the inputs of the summary. Only the EtcdCluster is required, so a user with fewer permissions sees less. */
export async function collectStatusInputs(session: Session, cluster: EtcdCluster): Promise<StatusInputs> {
  const { name } = cluster.metadata;
  const [pods, schedules, restores, links, fixedClasses, lease] = await Promise.all([
    session.pods(name).catch(ignoreForbidden),
    session.list(backupScheduleKind).catch(ignoreForbidden),
    session.list(restoreKind).catch(ignoreForbidden),
    cluster.spec.partner && session.list(serviceKind, { [LINK_LABEL]: name }).catch(ignoreForbidden),
    readFixedClasses(session, cluster),
    expiredLease(session),
  ]);
  return {
    cluster,
    pods,
    expiredLease: lease,
    links,
    fixedClasses,
    restores: restores?.filter(({ spec }) => spec.clusterName === name),
    schedules: schedules?.filter(({ spec }) => spec.clusterRef.name === name),
    scrapes: pods ? await scrapeMembers(session, pods) : { texts: new Map(), failures: ["you may not list pods"] },
    nowMs: Date.now(),
  };
}
