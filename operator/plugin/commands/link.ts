import { InvalidArgumentError, type Command } from "commander";
import { serviceKind } from "../../kube/kinds.ts";
import { clusterKind } from "../../kube/kvorum-kinds.ts";
import { MAX_REPLICAS } from "../../types/cluster/etcd-cluster-spec.ts";
import { parseDuration, parsePositive } from "../flag-values.ts";
import { follow, type Progress } from "../follow.ts";
import { serialize } from "../output.ts";
import { PluginError } from "../plugin-error.ts";
import type { OpenSession, Session } from "../session.ts";
import {
  LINK_LABEL,
  linkedPods,
  linkHosts,
  linkService,
  linkServiceName,
  type StoredService,
} from "../standby/link-service.ts";

const DEFAULT_REPLICAS = 3;

interface Flags {
  readonly replicas?: number;
  readonly annotation?: Readonly<Record<string, string>>;
  readonly dryRun?: true;
  readonly timeout?: number;
}

/** Registers `kubectl kvorum link CLUSTER`. */
export function addLink(program: Command, open: OpenSession): void {
  program
    .command("link")
    .description("give each pod an internal load balancer, and print the other site's spec.partner.hosts")
    .argument("<cluster>", "the EtcdCluster, which need not exist")
    .option("--replicas <number>", "the number of pods (default: that of the cluster, or 3)", parsePositive)
    .option("--annotation <key=value>", "an annotation for the Services; may be repeated", collectAnnotation)
    .option("--dry-run", "print the Services and change nothing")
    .option("--timeout <duration>", "stop waiting after this time (default: no limit)", parseDuration)
    .action(async (name: string, flags: Flags) => link(await open(), name, flags));
}

function collectAnnotation(text: string, previous: Flags["annotation"]): Flags["annotation"] {
  const split = text.indexOf("=");
  if (split < 1) throw new InvalidArgumentError("Use KEY=VALUE.");
  return { ...previous, [text.slice(0, split)]: text.slice(split + 1) };
}

async function link(session: Session, name: string, flags: Flags): Promise<void> {
  const cluster = await session.client.find(clusterKind, session.key(name));
  const count = flags.replicas ?? ((cluster && linkedPods(cluster)) || DEFAULT_REPLICAS);
  if (count > MAX_REPLICAS) throw new PluginError(`--replicas must be at most ${String(MAX_REPLICAS)}`);
  const address = { name, namespace: session.namespace };
  const items = Array.from({ length: count }, (_, ordinal) => linkService(address, ordinal, flags.annotation ?? {}));
  const { stdout } = session.streams;
  if (flags.dryRun) return void stdout.write(serialize({ apiVersion: "v1", kind: "List", items }, "yaml"));
  const list = (): Promise<readonly StoredService[]> => session.list(serviceKind, { [LINK_LABEL]: name });
  // An existing Service stays as it is, because a change can replace its load balancer.
  const existing = new Set((await list()).map(({ metadata }) => metadata.name));
  for (const [ordinal, item] of items.entries()) {
    if (existing.has(linkServiceName(name, ordinal))) continue;
    await session.client.create(serviceKind, item);
    session.printNote(`service/${linkServiceName(name, ordinal)} created`);
  }
  const progress = async (): Promise<Progress> => {
    const hosts = linkHosts(name, count, await list());
    const pending = hosts.flatMap((host, ordinal) => (host === undefined ? [linkServiceName(name, ordinal)] : []));
    return pending.length > 0
      ? { state: "Running", message: `waiting for the load balancers of ${pending.join(", ")}` }
      : { state: "Done", message: JSON.stringify(hosts) };
  };
  stdout.write(`${await follow(session, progress, flags.timeout)}\n`);
}
