import type { Command } from "commander";
import { clusterKind } from "../../kube/kvorum-kinds.ts";
import { MAX_REPLICAS } from "../../types/cluster/etcd-cluster-spec.ts";
import { parseDuration, parsePositive } from "../flag-values.ts";
import { serialize } from "../output.ts";
import { PluginError } from "../plugin-error.ts";
import type { OpenSession, Session } from "../session.ts";
import { annotationOption, createLinks, type LinkFlags } from "../standby/create-links.ts";
import { linkedPods, linkService } from "../standby/link-service.ts";

const DEFAULT_REPLICAS = 3;

interface Flags extends LinkFlags {
  readonly replicas?: number;
  readonly dryRun?: true;
}

/** Registers `kubectl kvorum link CLUSTER`. */
export function addLink(program: Command, open: OpenSession): void {
  program
    .command("link")
    .description("give each pod an internal load balancer, and print the other site's spec.partner.hosts")
    .argument("<cluster>", "the EtcdCluster, which need not exist")
    .option("--replicas <number>", "the number of pods (default: that of the cluster, or 3)", parsePositive)
    .addOption(annotationOption())
    .option("--dry-run", "print the Services and change nothing")
    .option("--timeout <duration>", "stop waiting after this time (default: no limit)", parseDuration)
    .action(async (name: string, flags: Flags) => link(await open(), name, flags));
}

async function link(session: Session, name: string, flags: Flags): Promise<void> {
  const cluster = await session.client.find(clusterKind, session.key(name));
  const count = flags.replicas ?? ((cluster && linkedPods(cluster)) || DEFAULT_REPLICAS);
  if (count > MAX_REPLICAS) throw new PluginError(`--replicas must be at most ${String(MAX_REPLICAS)}`);
  const address = { name, namespace: session.namespace };
  const items = Array.from({ length: count }, (_, ordinal) => linkService(address, ordinal, flags.annotation ?? {}));
  const { stdout } = session.streams;
  if (flags.dryRun) return void stdout.write(serialize({ apiVersion: "v1", kind: "List", items }, "yaml"));
  stdout.write(`${JSON.stringify(await createLinks(session, name, count, flags))}\n`);
}
