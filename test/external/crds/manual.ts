import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseAllDocuments } from "yaml";
import { decodePolicy } from "#/server/process/config/sources/decode-policy.ts";
import { isObject } from "#/test/support/fake-kube/json-object.ts";
import { manualPages } from "#/test/support/docs/manual.ts";
import { template } from "../charts/helm.ts";
import { backup, bucket, cluster, restore, schedule, user } from "./manifests.ts";

/**
 * A minimal manifest for each kind. If the first line of a YAML block names a kind, as in `# EtcdCluster`, the block is
 * merged into that kind's manifest.
 */
const MINIMAL_MANIFESTS = {
  EtcdCluster: cluster({}, "manual"),
  EtcdBackup: backup({}, "manual"),
  EtcdBackupSchedule: schedule({}, "manual"),
  EtcdBackupStore: bucket({}, "manual"),
  EtcdRestore: restore({}, "manual"),
  EtcdUser: user({}, "manual"),
};

/**
 * Checks each YAML block of the docs. The API server must accept a block of objects, the chart a block of Helm values,
 * and the server a policy file.
 */
export function checkManual(server, verdicts) {
  let count = 0;
  for (const { path, blocks } of manualPages()) {
    for (const [index, { text }] of blocks.filter(({ language }) => language === "yaml").entries()) {
      const result = checkExample(server, text);
      verdicts.check(result.isDone, `${path}, example ${index + 1}${result.isDone ? "" : `: ${result.text}`}`);
      count++;
    }
  }
  verdicts.check(count > 20, `the docs have ${count} YAML examples`);
}

function checkExample(server, text) {
  if (text.startsWith("# values.yaml")) return renderChart(text);
  if (!text.startsWith("# policy.yaml")) return createDryRun(server, text);
  const policy = decodePolicy(Buffer.from(text));
  return { isDone: policy.ok, text: policy.ok ? "" : policy.reason };
}

function createDryRun(server, text) {
  const base = MINIMAL_MANIFESTS[/^# (Etcd\w+)\n/.exec(text)?.[1]];
  const items = parseAllDocuments(text).map((document) => {
    if (document.errors.length > 0) throw document.errors[0];
    return base ? deepMerge(base, document.toJS()) : document.toJS();
  });
  for (const { metadata } of items)
    if (metadata?.namespace) server.kubectl(["create", "namespace", metadata.namespace]);
  const list = JSON.stringify({ apiVersion: "v1", kind: "List", items });
  return server.kubectl(["create", "--validate=strict", "--dry-run=server", "-f", "-"], list);
}

function deepMerge(base, overrides) {
  if (!isObject(base) || !isObject(overrides)) return overrides;
  return {
    ...base,
    ...Object.fromEntries(Object.entries(overrides).map(([key, value]) => [key, deepMerge(base[key], value)])),
  };
}

/** Renders the chart with the given values. The chart's schema rejects unknown values. */
function renderChart(values) {
  const folder = mkdtempSync(join(tmpdir(), "kvorum-values-"));
  try {
    writeFileSync(join(folder, "values.yaml"), values);
    return template([`--values=${join(folder, "values.yaml")}`]);
  } finally {
    rmSync(folder, { recursive: true });
  }
}
