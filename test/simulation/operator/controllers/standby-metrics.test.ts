import { readFileSync } from "node:fs";
import { expect, onTestFinished, test } from "vitest";
import { parse } from "yaml";
import { clusterSample } from "#/operator/controllers/cluster/cluster-sample.ts";
import { ClusterMetrics } from "#/operator/observability/cluster-metrics.ts";
import { Registry } from "#/operator/observability/registry.ts";
import { expressionsIn, needsStandby, selectorsOf } from "#/test/support/metrics/prometheus.ts";
import { Simulation } from "./simulation.ts";
import { addStandby, createFirstSite } from "./two-sites.ts";

test("a standby has the series that the chart's alerts and dashboard select", async () => {
  const simulation = await Simulation.start();
  onTestFinished(() => simulation.stop());
  await createFirstSite(simulation, { replicas: 1 });
  await addStandby(simulation, { replicas: 1 });
  await simulation.runUntil("the standby is level", () => simulation.cluster("y").status.partner.lagRevisions === 0);
  const registry = new Registry();
  new ClusterMetrics(registry).set("ns", "y", clusterSample(simulation.cluster("y"), 0, []));
  const lines = (await registry.text()).text.split("\n");

  const files = ["alerts.yaml", "dashboard.json"].map((name) =>
    parse(readFileSync(`charts/kvorum/files/${name}`, "utf8")),
  );
  const queries = expressionsIn(files, { $namespace: "ns", $cluster: "y" }).filter(needsStandby);
  const values = queries.flatMap(selectorsOf).map((selector) => {
    const [name, ...labels] = selector.split(/[{},] ?/).filter((part) => part !== "" && !part.startsWith("reason="));
    const line = lines.find((each) => each.startsWith(`${name}{`) && labels.every((label) => each.includes(label)));
    return [[name, ...labels.filter((label) => label.startsWith("type="))].join(" "), Number(line?.split(" ").at(-1))];
  });
  expect(Object.fromEntries(values)).toEqual({
    'kvorum_cluster_condition type="FailoverPossible"': 1,
    'kvorum_cluster_condition type="StandbyInSync"': 1,
    'kvorum_cluster_condition_reason type="StandbyInSync"': 1,
    'kvorum_cluster_condition_reason type="SwitchoverPossible"': 1,
    kvorum_cluster_standby_lag_revisions: 0,
    kvorum_cluster_standby_last_sync_timestamp_seconds:
      Date.parse(simulation.cluster("y").status.partner.lastSyncTime) / 1000,
  });
});
