import { bytes, EtcdClient } from "#/test/support/clients/etcd-client.ts";
import type { Verdicts } from "#/test/support/harness/verdicts.ts";
import { compareAllKeys, compareMembers, compareWatcher } from "./compare-views.ts";
import type { ControlPlaneProgram } from "./control-plane-program.ts";
import { verifyStreaming } from "./verify-streaming.ts";
import { matchingLines, logCounts } from "./log-counts.ts";
import type { MemberKiller } from "./member-killer.ts";
import { metricSum, metricValues } from "./metric-values.ts";
import { cacheInitializationCounts, type Run } from "./run.ts";
import { WATCHED_RESOURCES } from "./watched-resources.ts";

const MINUTE_MS = 60_000;
/**
 * A run of this length must include one of the API server's own consistency checks, which occur every 5 to 7.5 minutes.
 */
const CONSISTENCY_CHECK_MINUTES = 10;

/** Runs the checks that need the API server to be running and all writes to have stopped. */
export async function verifyRun(verdicts: Verdicts, run: Run): Promise<void> {
  await verifyNoObjectLost(verdicts, run);
  await verifyWatchesAgree(verdicts, run);
  await verifyMembersAgree(verdicts, run);
  await verifyWatchCaches(verdicts, run);
  await verifyCompaction(verdicts, run);
  await verifyStreaming(verdicts, run.plane.api, run.plane.apiServer.log);
  verifyLog(verdicts, run.plane.apiServer.log);
}

/** Checks that a program is still the process that was started. */
export function verifyNoRestart(verdicts: Verdicts, { name, isRunning }: ControlPlaneProgram): void {
  verdicts.check(isRunning, `${name} ran without a restart`);
}

/** Checks that a member, which requires client certificates, rejects a client that has none. */
export async function verifyClientCertificateRequired(verdicts: Verdicts, { cluster }: Run): Promise<void> {
  const unauthenticatedClient = new EtcdClient(cluster.member(0).clientUrl);
  const isAccepted = await unauthenticatedClient.status().then(
    () => true,
    () => false,
  );
  unauthenticatedClient.close();
  verdicts.check(!isAccepted, "a client without a certificate is rejected");
}

/** Checks that the deployments still have the sizes of the last round after the last member kill. */
export async function verifyDeploymentSizes(verdicts: Verdicts, { scaling }: Run): Promise<void> {
  const reason = await scaling.settled().then(
    () => "",
    (error: Error) => ` (${error.message})`,
  );
  verdicts.check(reason === "", `in the end every deployment has the size that was acknowledged last${reason}`);
}

/**
 * Stops killing members and reports which ones were killed. Checks that there were enough kills, and that at least one
 * of them hit a leader.
 */
export async function stopAndVerifyKills(verdicts: Verdicts, killer: MemberKiller, expected: number): Promise<void> {
  await killer.stop();
  const { kills } = killer;
  const leaders = kills.filter(({ isLeader }) => isLeader).length;
  const victims = kills.map(({ member, isLeader }) => `${member}${isLeader ? "*" : ""}`).join(" ");
  verdicts.check(
    kills.length >= expected && leaders > 0,
    `${String(kills.length)} members were killed with -9 and came back, ${String(leaders)} of them leaders (*): ${victims}; ` +
      `from start to ready at most ${milliseconds(Math.max(0, ...kills.map(({ readyMs }) => readyMs)))}`,
  );
}

/** Prints counts and latencies. They are informational and do not affect the result. */
export function printStats(verdicts: Verdicts, { times, churn, watchers, nodes }: Run): void {
  const events = watchers.map(({ resource, state }) => `${resource.name} ${String(state.events)}`).join(", ");
  verdicts.report(
    `writes through the API: ${String(times.count)}, p50 ${milliseconds(times.percentile(0.5))}, ` +
      `p99 ${milliseconds(times.percentile(0.99))}, longest gap between two ${milliseconds(times.longestGapMs)}, ` +
      `${String(churn.unanswered)} unanswered`,
  );
  verdicts.report(`events seen: ${events}`);
  verdicts.report(
    `pods that ran: ${String(nodes.ledger.started)}, deleted again: ${String(nodes.ledger.deletedCount)}`,
  );
}

/** Checks the ConfigMaps, Secrets and pods against the responses that their writers got. */
export async function verifyNoObjectLost(verdicts: Verdicts, { churn, plane, nodes }: Run): Promise<void> {
  const { objects, mismatches } = await churn.verify();
  const { items } = await plane.api.list("/api/v1/pods");
  const pods = nodes.ledger.verify(new Set(items.map(({ metadata }) => metadata.uid)));
  verdicts.check(
    objects > 0 && mismatches.length === 0,
    `no ConfigMap or Secret was lost or changed: ${String(mismatches.length)} of ${String(objects)} are wrong${formatSample(mismatches)}`,
  );
  verdicts.check(
    churn.violations.length === 0,
    `every response was consistent with the earlier ones: ${String(churn.violations.length)} did not${formatSample(churn.violations)}`,
  );
  verdicts.check(
    nodes.ledger.started > 0 && pods.length === 0,
    `no pod was lost or came back: ${String(pods.length)} of ${String(nodes.ledger.started)}${formatSample(pods)}`,
  );
}

/** Checks each watcher against a quorum list and the watch cache. */
export async function verifyWatchesAgree(verdicts: Verdicts, { plane, watchers }: Run): Promise<void> {
  for (const watcher of watchers) {
    const { resource, objects, mismatches } = await compareWatcher(plane.api, watcher);
    const problems = [...watcher.state.violations, ...mismatches];
    verdicts.check(
      problems.length === 0 && watcher.relists === 0,
      `${resource}: ${String(objects)} objects, identical in the watcher (${String(watcher.state.events)} events in order, ` +
        `${String(watcher.watches)} watches, ${String(watcher.relists)} relists), a quorum list and the cache${formatSample(problems)}`,
    );
  }
}

/** Checks that each member holds the objects that the API server lists. */
export async function verifyMembersAgree(
  verdicts: Verdicts,
  { plane, cluster }: Pick<Run, "plane" | "cluster">,
): Promise<void> {
  const mismatches: string[] = [];
  let objects = 0;
  for (const resource of WATCHED_RESOURCES) {
    const compared = await compareMembers(plane.api, resource, cluster.members);
    objects += compared.objects;
    mismatches.push(...compared.mismatches);
  }
  const { header } = await cluster.member(0).client.range({ key: bytes("/"), countOnly: true });
  const allKeys = await compareAllKeys(cluster.members, header?.revision ?? 0n);
  verdicts.check(
    objects > 0 && mismatches.length === 0,
    `${String(objects)} listed objects are in each member's store at their resourceVersion${formatSample(mismatches)}`,
  );
  verdicts.check(
    allKeys.objects >= objects && allKeys.mismatches.length === 0,
    `all ${String(allKeys.objects)} keys of the API server are equal on the members${formatSample(allKeys.mismatches)}`,
  );
}

async function verifyWatchCaches(verdicts: Verdicts, { plane, cachesAtStart, options }: Run): Promise<void> {
  const fills = await cacheInitializationCounts(plane.api);
  const page = await plane.api.text("GET", "/metrics");
  const refills = [...fills].filter(([labels, value]) => value > Math.max(1, cachesAtStart.get(labels) ?? 0));
  const checks = metricValues(page, "apiserver_storage_consistency_checks_total");
  const [success, failure] = [metricSum(checks, 'status="success"'), metricSum(checks, 'status="failure"')];
  const reads = metricValues(page, "apiserver_watch_cache_consistent_read_total");
  const terminated = metricSum(metricValues(page, "apiserver_terminated_watchers_total"));
  verdicts.report(
    `consistent lists from the cache: ${String(metricSum(reads, 'success="true"'))}, not in time: ` +
      `${String(metricSum(reads, 'success="false"'))}; watchers terminated as too slow: ${String(terminated)}`,
  );
  const refilled = formatSample(refills.map(([labels]) => labels));
  verdicts.check(
    fills.size > 0 && refills.length === 0,
    `no watch cache of ${String(fills.size)} had to be refilled: ${String(refills.length)}${refilled}`,
  );
  verdicts.check(
    failure === 0 && (success > 0 || options.minutes < CONSISTENCY_CHECK_MINUTES),
    `the API server's caches matched its store: ${String(success)} consistency checks passed, ${String(failure)} failed`,
  );
}

/** Checks that the API server has compacted at its interval. */
export async function verifyCompaction(verdicts: Verdicts, { cluster, options }: Run): Promise<void> {
  const { client } = cluster.member(0);
  const { kvs } = await client.range({ key: bytes("compact_rev_key") });
  const { compactRevision } = await client.hashKv(0n, 30_000);
  // The first round only records the revision that the second round compacts to.
  const expected = Math.max(1, Math.floor((options.minutes * MINUTE_MS) / options.compactionMs) - 1);
  const compactionRounds = Number(kvs[0]?.version ?? 0n);
  verdicts.check(
    compactionRounds >= expected && compactRevision > 0n,
    `the API server compacted: ${String(compactionRounds)} rounds every ${String(options.compactionMs / 1000)} s, the last to ` +
      `revision ${String(compactRevision)}`,
  );
}

/** Prints how many lines of each kind the API server has logged. */
export function printLogCounts(verdicts: Verdicts, log: string): void {
  verdicts.report("the API server's log, lines:");
  for (const [kind, count] of Object.entries(logCounts(log))) verdicts.report(`${String(count).padStart(7)} ${kind}`);
}

function verifyLog(verdicts: Verdicts, log: string): void {
  printLogCounts(verdicts, log);
  const fatal = (["panic", "cache inconsistent", "watch cache terminated its watchers"] as const).flatMap((kind) =>
    matchingLines(log, kind),
  );
  verdicts.check(
    fatal.length === 0,
    `the API server's log shows no panic and no lost watch cache${formatSample(fatal)}`,
  );
}

function milliseconds(ms: number): string {
  return `${ms.toFixed(0)} ms`;
}

function formatSample(items: readonly string[]): string {
  return items.length === 0 ? "" : ` (${items.slice(0, 5).join("; ")}${items.length > 5 ? " …" : ""})`;
}
