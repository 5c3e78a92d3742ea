import { compareWatcher } from "#/test/external/server/api/control-plane/compare-views.ts";
import { matchingLines } from "#/test/external/server/api/control-plane/log-counts.ts";
import { verifyMembersAgree, verifyNoRestart } from "#/test/external/server/api/control-plane/verify-run.ts";
import type { Verdicts } from "#/test/support/harness/verdicts.ts";
import type { Cluster } from "#/test/support/members/cluster.ts";
import type { Counters } from "./counters.ts";
import { stateDifferences } from "./desired-state.ts";
import type { Sizes } from "./sizes.ts";
import { callCount, failedCalls } from "./store-calls.ts";
import { failedRequests, requestFigures } from "./store-requests.ts";
import type { Testbed } from "./testbed.ts";

const MAX_PRINTED_PROBLEMS = 5;

/** Checks the API server's count of failed requests, and the members' count of failed calls. */
export function verifyNoFailedCall(verdicts: Verdicts, requests: Counters, calls: Counters): void {
  const isCounted = requestFigures(requests)["requests"] !== 0 && callCount(calls) > 0;
  verdicts.check(isCounted, "the API server and the members have counted their calls");
  checkNone(verdicts, "no store request of the API server failed", failedRequests(requests));
  checkNone(verdicts, "the members answered no call with an error", failedCalls(calls));
}

/** Checks that the API server, its watchers and every member have the objects that were requested. */
export async function verifyFinalState(
  verdicts: Verdicts,
  { plane, workload }: Testbed,
  cluster: Cluster,
  sizes: Sizes,
): Promise<void> {
  const { api, apiServer, controllerManager, scheduler } = plane;
  const { items: namespaces } = await api.list("/api/v1/namespaces");
  const { items: deployments } = await api.list("/apis/apps/v1/deployments");
  const { items: pods } = await api.list("/api/v1/pods");
  const { items: nodes } = await api.list("/api/v1/nodes");
  checkNone(
    verdicts,
    `the cluster has the requested nodes, namespaces and deployments, with ${String(pods.length)} pods`,
    [
      ...(nodes.length === sizes.nodes ? [] : [`there are ${String(nodes.length)} nodes`]),
      ...stateDifferences(workload.desired, { namespaces, deployments, pods }),
      ...workload.nodes.ledger.verify(new Set(pods.map(({ metadata }) => metadata.uid))),
    ],
  );
  for (const { watcher } of Object.values(workload.caches)) {
    const { resource, mismatches } = await compareWatcher(api, watcher);
    checkNone(verdicts, `the watch of ${resource} was in order and complete`, [
      ...watcher.state.violations,
      ...mismatches,
    ]);
  }
  await verifyMembersAgree(verdicts, { plane, cluster });
  for (const program of [controllerManager, scheduler]) verifyNoRestart(verdicts, program);
  const { log } = apiServer;
  const fatal = [...matchingLines(log, "panic"), ...matchingLines(log, "cache inconsistent")];
  checkNone(verdicts, "the API server's log shows no panic and no inconsistent cache", fatal);
}

function checkNone(verdicts: Verdicts, description: string, problems: readonly string[]): void {
  const sample = problems.slice(0, MAX_PRINTED_PROBLEMS).join("; ");
  verdicts.check(problems.length === 0, problems.length === 0 ? description : `${description} (${sample})`);
}
