import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { Client } from "#/server/client/client.ts";
import { OPERATOR_NODE_FLAGS } from "#/tools/build/launcher.ts";
import { repositoryRoot } from "#/tools/repository-root.ts";
import { NAMESPACE } from "#/test/simulation/operator/controllers/stored-objects.ts";
import { Cluster } from "#/test/support/members/cluster.ts";
import { bytes } from "#/test/support/clients/etcd-client.ts";
import { freePorts } from "#/test/support/network/free-ports.ts";
import { BUCKET, etcdBackupSchedule, etcdBackupStore, etcdCluster } from "#/test/support/operator/operator-objects.ts";
import { expressionsIn, needsStandby, Prometheus, selectorsOf } from "#/test/support/metrics/prometheus.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import type { Verdicts } from "#/test/support/harness/verdicts.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";
import { SimulatedKubernetes } from "#/test/integration/operator/operator-idle/simulated-kubernetes.ts";
import type { Endpoint, RenderedChart } from "./rendered-chart.ts";

const CLUSTER_NAME = "x";
const VARIABLES = { $namespace: NAMESPACE, $cluster: CLUSTER_NAME, $__rate_interval: "30s" };
const TRAFFIC_MS = 15_000;
const WAIT_OPTIONS = { timeoutMs: 180_000, everyMs: 500 };
/** A policy under which the traffic gives every tenant metric a series, and fills no quota. */
const POLICY = {
  limits: [
    { prefix: "k", bytes: "1Mi", keys: 100, requestsPerSecond: 1 },
    { prefix: "refused", keys: 0 },
  ],
  audit: { rules: [{ operations: ["Write"] }] },
} as const;

/**
 * Checks the alerts and the dashboard against a real Prometheus. It scrapes three real members and the real operator,
 * with the labels of the chart's PodMonitors. The operator's own view of the cluster is simulated, because real members
 * would need pods.
 */
export async function checkScraped(
  verdicts: Verdicts,
  chart: RenderedChart,
  binaries: string,
  folder: string,
): Promise<void> {
  await using cleanUp = new AsyncDisposableStack();
  const [metricsPort] = await freePorts(1);
  await startOperator(cleanUp.use(new SimulatedKubernetes()), metricsPort);
  const policyFile = join(folder, "policy.json");
  writeFileSync(policyFile, JSON.stringify(POLICY));
  const cluster = await Cluster.create({
    binary: serverBinary("kvorum"),
    size: 3,
    flags: [`--policy-file=${policyFile}`],
  });
  cleanUp.defer(() => cluster.destroy());
  await cluster.start();

  const rules = join(folder, "rules.yaml");
  writeFileSync(rules, JSON.stringify({ groups: chart.groups }));
  const members = cluster.endpoints.map((url, index) =>
    scrapeTarget(new URL(url).host, NAMESPACE, `${CLUSTER_NAME}-${String(index)}`),
  );
  const operator = scrapeTarget(`127.0.0.1:${String(metricsPort)}`, "kvorum-system", "kvorum-abc");
  const jobs = [
    scrapeJob("members", chart.memberEndpoint, members),
    scrapeJob("operator", chart.operatorEndpoint, [operator]),
  ];
  const prometheus = await Prometheus.start({ binaries, folder, rules, jobs });
  cleanUp.defer(() => prometheus.stop());

  await generateTraffic(cluster, prometheus);
  await checkQueries(verdicts, chart, prometheus);
  verdicts.check((await prometheus.count("ALERTS")) === 0, "a healthy cluster has no pending or firing alert");

  const countAlerts = (alert: string, state: string): Promise<number> =>
    prometheus.count(
      `ALERTS{alertname="${alert}",alertstate="${state}",namespace="${NAMESPACE}",cluster="${CLUSTER_NAME}"}`,
    );
  const waitForAlerts = (alert: string, state: string, count: number): Promise<unknown> =>
    waitUntil(
      `${alert} is ${state}`,
      async () => (await countAlerts(alert, state)) === count || undefined,
      WAIT_OPTIONS,
    );
  const stopped = [cluster.member(1), cluster.member(2)];
  for (const member of stopped) await member.kill();
  await waitForAlerts("KvorumNoLeader", "firing", 1);
  verdicts.report("stopping two members fires KvorumNoLeader");
  verdicts.check((await countAlerts("KvorumMemberDown", "pending")) === 2, "KvorumMemberDown is pending for both");
  for (const member of stopped) member.start();
  await waitUntil("no alert is left", async () => (await prometheus.count("ALERTS")) === 0 || undefined, WAIT_OPTIONS);
  verdicts.report("the alerts resolve when the members return");
}

async function startOperator(simulated: SimulatedKubernetes, metricsPort: number): Promise<void> {
  const { objects } = simulated;
  objects.create("clusters", etcdCluster({ replicas: 3, storage: { size: "1Gi" }, ...POLICY }, CLUSTER_NAME));
  await simulated.start({ built: join(repositoryRoot, "dist"), nodeFlags: OPERATOR_NODE_FLAGS, metricsPort });
  await waitUntil("the cluster is bootstrapped", () => simulated.isBootstrapped || undefined, WAIT_OPTIONS);
  objects.create("stores", etcdBackupStore(BUCKET));
  objects.create("schedules", etcdBackupSchedule({ immediate: true, archive: {}, rehearsal: { schedule: "@daily" } }));
  await waitUntil(
    "a rehearsal (a test restore of a backup) has passed",
    () => objects.get("schedules", "h")["status"]?.lastRehearsal,
    WAIT_OPTIONS,
  );
  await waitUntil(
    "a backup has succeeded",
    () => objects.get("clusters", CLUSTER_NAME)["status"].lastBackup,
    WAIT_OPTIONS,
  );
}

/**
 * Returns a scrape target for a pod. It has the labels that the Prometheus Operator adds, and the meta labels that the
 * PodMonitor's relabelings read.
 */
function scrapeTarget(address: string, namespace: string, name: string): object {
  const meta = { __meta_kubernetes_namespace: namespace, __meta_kubernetes_pod_label_kvorum_io_cluster: CLUSTER_NAME };
  return { targets: [address], labels: { namespace, pod: name, ...meta } };
}

function scrapeJob(
  name: string,
  { honorLabels = false, relabelings = [] }: Endpoint,
  targets: readonly object[],
): object {
  return {
    job_name: name,
    honor_labels: honorLabels,
    static_configs: targets,
    relabel_configs: relabelings.map(({ sourceLabels, targetLabel, ...rest }) => ({
      ...rest,
      source_labels: sourceLabels,
      target_label: targetLabel,
    })),
  };
}

/** Sends requests until the members have probed their peers, which they do every 30 seconds. */
async function generateTraffic(cluster: Cluster, prometheus: Prometheus): Promise<void> {
  const client = new Client({ endpoints: cluster.endpoints });
  const probes = "rate(etcd_network_peer_round_trip_time_seconds_count[30s]) > 0";
  const startMs = performance.now();
  const isOver = async (): Promise<boolean> => {
    const elapsedMs = performance.now() - startMs;
    return elapsedMs > WAIT_OPTIONS.timeoutMs || (elapsedMs > TRAFFIC_MS && (await prometheus.count(probes)) > 0);
  };
  while (!(await isOver())) {
    await client.kv.put({ key: bytes("k"), value: bytes("v") });
    await client.kv.range({ key: bytes("k") });
    await client.kv.put({ key: bytes("refused"), value: bytes("v") }).catch(String);
    await sleep(100);
  }
  client.close();
}

/** The cluster has no standby, so standby-metrics.test.ts checks the series of the queries that need one. */
async function checkQueries(verdicts: Verdicts, chart: RenderedChart, prometheus: Prometheus): Promise<void> {
  const evaluated = await prometheus.rules();
  for (const { alert, expr } of chart.rules) {
    const { health, lastError = "" } = evaluated.find(({ name }) => name === alert) ?? {};
    // Drop the `reason` matcher, because a healthy cluster reports other reasons. The rule cases cover the matchers.
    const counts = await Promise.all(
      selectorsOf(expr).map((selector) => prometheus.count(selector.replace(/, reason[=!~]+"[^"]*"/, ""))),
    );
    verdicts.check(
      health === "ok" && counts.length > 0 && (needsStandby(expr) || !counts.includes(0)),
      `${alert} is evaluated, and its selectors find ${counts.join(", ")} series ${lastError}`,
    );
  }
  for (const query of expressionsIn(chart.dashboard, VARIABLES)) {
    const count = await prometheus.count(query);
    verdicts.check(count > 0 || needsStandby(query), `the dashboard gets ${String(count)} series from ${query}`);
  }
}
