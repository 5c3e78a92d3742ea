import { Option, type Command } from "commander";
import { DEFAULT_ROWS, type ActivitySummary } from "../../../server/cli/top/activity-summary.ts";
import { activityText } from "../../../server/cli/top/activity-text.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import { hasPolicy } from "../../types/cluster/policy-file.ts";
import { findCondition } from "../../types/condition.ts";
import { parseDuration, parsePositive } from "../flag-values.ts";
import { addAccessFlags, loginAdvice, type AccessFlags } from "../members/client-access.ts";
import { etcdClient } from "../members/etcd-client.ts";
import { scrapeMembers, type Scrapes } from "../members/member-metrics.ts";
import { formatTable } from "../../../server/cli/io/terminal-text.ts";
import { outputOption, serialize, type OutputFormat } from "../output.ts";
import { PluginError } from "../plugin-error.ts";
import type { OpenSession, Session } from "../session.ts";
import { limitTable } from "../top/limit-table.ts";
import { limitsOfPrefix, limitUsage, type LimitUsage, type TimedScrapes } from "../top/limit-usage.ts";
import { measureUsage } from "../top/measure-usage.ts";
import { readActivity } from "../top/read-activity.ts";
import type { PrefixUsage } from "../top/prefix-counter.ts";
import { formatBytes } from "../../../server/lib/base/format-bytes.ts";

const PROGRESS_INTERVAL_MS = 2000;
const USAGE_ROWS = 20;

interface Flags extends AccessFlags {
  readonly prefix: string;
  readonly depth: number;
  readonly duration: number;
  readonly sortBy: "bytes" | "keys" | "writes";
  readonly limit: number;
  readonly scan: boolean;
  readonly output?: OutputFormat;
}

/** Registers `kubectl kvorum top CLUSTER`. */
export function addTop(program: Command, open: OpenSession): void {
  const command = program
    .command("top")
    .description("show why calls are slow, who causes the load, and the usage of each prefix and limit")
    .argument("<cluster>")
    .option("--prefix <text>", "count only the keys with this prefix", "")
    .option("--depth <n>", "how many path segments after --prefix make a group", parsePositive, 2)
    .addOption(
      new Option("--duration <duration>", "how long to count writes").argParser(parseDuration).default(5000, "5s"),
    )
    .addOption(new Option("--sort-by <column>", "the order").choices(["bytes", "keys", "writes"]).default("bytes"))
    .option(
      "--limit <n>",
      `how many rows each table has (default: ${String(DEFAULT_ROWS)}, and ${String(USAGE_ROWS)} prefixes and limits)`,
      parsePositive,
    )
    .option("--no-scan", "do not read the keys, and leave out the tables of prefixes and limits")
    .addOption(outputOption());
  addAccessFlags(command).action(async (name: string, flags: Omit<Flags, "limit"> & { readonly limit?: number }) => {
    const session = await open();
    const cluster = await session.cluster(name);
    const { stdout } = session.streams;
    // The report comes first, because the scan is a load of its own.
    const activity = await readActivity(session, cluster, flags, flags.limit ?? DEFAULT_ROWS);
    if (activity && !flags.output) stdout.write(`${activityText(activity)}${flags.scan ? "\n" : ""}`);
    if (flags.scan) return printUsage(session, cluster, { ...flags, limit: flags.limit ?? USAGE_ROWS }, activity);
    if (!activity)
      throw new PluginError(`no member of ${name} has reported its activity: see "kubectl kvorum status ${name}"`);
    if (flags.output) stdout.write(serialize({ activity }, flags.output));
  });
}

async function printUsage(
  session: Session,
  cluster: EtcdCluster,
  flags: Flags,
  activity: ActivitySummary | undefined,
): Promise<void> {
  const earlier = flags.duration > 0 ? await scrapeLimits(session, cluster, flags) : undefined;
  const usage = await measure(session, cluster, flags).catch(async (error: unknown) => {
    // The limits need only the metrics. The failed scan leaves too little time to measure a rate.
    const limits = flags.output ? undefined : await readLimits(session, cluster, flags, undefined);
    if (limits?.length) session.streams.stdout.write(limitTable(limits, flags.limit));
    throw error;
  });
  const limits = await readLimits(session, cluster, flags, earlier);
  const topPrefixes = usage.toSorted((a, b) => b[flags.sortBy] - a[flags.sortBy]).slice(0, flags.limit);
  const sum = (column: Flags["sortBy"]): number => usage.reduce((total, row) => total + row[column], 0);
  const total = { keys: sum("keys"), bytes: sum("bytes"), writes: sum("writes") };
  const seconds = flags.duration / 1000;
  const cells = ({ prefix, keys, bytes, writes }: PrefixUsage): readonly string[] => {
    return [prefix, String(keys), formatBytes(bytes), seconds > 0 ? (writes / seconds).toFixed(1) : "-"];
  };
  const label = topPrefixes.length < usage.length ? `Total of ${String(usage.length)} prefixes` : "Total";
  session.streams.stdout.write(
    flags.output
      ? serialize(
          { activity, seconds, prefixes: topPrefixes, total, limits: limits?.slice(0, flags.limit) },
          flags.output,
        )
      : formatTable([
          ["PREFIX", "KEYS", "BYTES", "WRITES/S"],
          ...[...topPrefixes, { prefix: label, ...total }].map(cells),
        ]),
  );
  if (!flags.output && limits?.length) session.streams.stdout.write(`\n${limitTable(limits, flags.limit)}`);
}

async function readLimits(
  session: Session,
  cluster: EtcdCluster,
  flags: Flags,
  earlier: TimedScrapes | undefined,
): Promise<readonly LimitUsage[] | undefined> {
  const latest = await scrapeLimits(session, cluster, flags);
  for (const failure of latest?.failures ?? []) session.printNote(`warning: ${failure}`);
  return latest && limitsOfPrefix(limitUsage(latest, earlier), flags.prefix);
}

/** Reads the metrics, which have the limits and the usage that the members enforce. Skips a cluster without a policy. */
async function scrapeLimits(
  session: Session,
  { metadata, spec, status }: EtcdCluster,
  { member }: Flags,
): Promise<(TimedScrapes & Scrapes) | undefined> {
  if (!hasPolicy(spec) && !findCondition(status?.conditions, "PolicyApplied")) return undefined;
  const pods = (await session.pods(metadata.name)).filter(
    (pod) => member === undefined || pod.metadata.name === member,
  );
  return { ...(await scrapeMembers(session, pods)), atMs: performance.now() };
}

async function measure(session: Session, cluster: EtcdCluster, flags: Flags): Promise<readonly PrefixUsage[]> {
  using cleanUp = new DisposableStack();
  const client = await etcdClient(session, cluster, flags, cleanUp);
  let lastProgressAtMs = performance.now();
  const onProgress = (readKeys: number, totalKeys: number): void => {
    if (performance.now() - lastProgressAtMs < PROGRESS_INTERVAL_MS) return;
    lastProgressAtMs = performance.now();
    session.printNote(`read ${String(readKeys)} of ${String(totalKeys)} keys`);
  };
  if (flags.duration > 0) session.printNote(`counting writes for ${String(flags.duration / 1000)}s`);
  try {
    return await measureUsage(client, {
      prefix: flags.prefix,
      depth: flags.depth,
      durationMs: flags.duration,
      onProgress,
    });
  } catch (error) {
    const advice = loginAdvice(cluster, flags) ?? `see "kubectl kvorum status ${cluster.metadata.name}"`;
    throw new PluginError(`cannot read the keys: ${(error as Error).message}; ${advice}`, { cause: error });
  }
}
