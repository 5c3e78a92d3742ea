import { describe, expect, test } from "vitest";
import { Client } from "#/server/client/client.ts";
import { bytes } from "#/test/support/clients/etcd-client.ts";
import { metricFamilies, type MetricFamily } from "#/test/support/metrics/metric-families.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import { startCluster } from "#/test/support/members/start-members.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";
import { ONLY_AFTER_FAILURES, isListed, KVORUM_ONLY } from "./deliberate-differences.ts";

type Families = ReadonlyMap<string, MetricFamily>;

/** Runs a small mixed workload on three members and returns the metric families of the first. */
async function collectFamilies(server: string, detail: "basic" | "extensive"): Promise<Families> {
  const cluster = await startCluster({ binary: serverBinary(server), size: 3, flags: ["--metrics", detail] });
  const { clientUrl } = cluster.member(0);
  const client = new Client({ endpoints: [clientUrl] });
  await runWorkload(client);
  client.close();
  for (const path of ["health", "livez", "readyz"]) await fetch(`${clientUrl}/${path}`);
  // etcd probes the round-trip time to its peers every five seconds.
  return waitUntil(
    "peers have been probed",
    async () => {
      await scrape(clientUrl);
      const families = metricFamilies(await scrape(clientUrl));
      return families.has("etcd_network_peer_round_trip_time_seconds") ? families : undefined;
    },
    { everyMs: 500 },
  );
}

async function scrape(url: string): Promise<string> {
  return (await fetch(`${url}/metrics`)).text();
}

/** Makes calls whose effects are deterministic, so that the counters of both servers can be compared too. */
async function runWorkload(client: Client): Promise<void> {
  const [a, b] = [bytes("a"), bytes("b")];
  await client.kv.put({ key: a, value: bytes("1") });
  await client.kv.put({ key: b, value: bytes("22") });
  await client.kv.put({ key: bytes("c"), value: bytes("333") });
  await client.kv.range({ key: a });
  await client.kv.range({ key: a, serializable: true });
  await client.kv.range({ key: a, revision: 99n }).catch(() => undefined);
  await client.kv.deleteRange({ key: b });
  await client.kv.deleteRange({ key: b });
  await client.kv.txn({
    success: [
      { request: { case: "requestPut", value: { key: a, value: bytes("4") } } },
      { request: { case: "requestRange", value: { key: a } } },
    ],
  });
  await client.lease.leaseGrant({ ID: 7n, TTL: 100n });
  await client.kv.put({ key: bytes("leased"), lease: 7n });
  await client.lease.leaseRevoke({ ID: 7n });
  await client.kv.compact({ revision: 3n, physical: true });
  await client.maintenance.hashKV({});
  await client.maintenance.hash({});
  await client.maintenance.defragment({});
}

function withoutFailureMetrics(families: Families): Families {
  return new Map([...families].filter(([name]) => !isListed(ONLY_AFTER_FAILURES, name)));
}

/**
 * Describes the timing-independent parts of a family in one line. Label order is included, because scripts expect the
 * order that Go's client uses.
 */
function describeShape({ name, type, samples }: MetricFamily): string {
  const labels = new Set(samples.flatMap((sample) => Object.keys(sample.labels)).filter((label) => label !== "le"));
  const bounds = new Set(
    samples.flatMap(({ labels: { le } }) => (le === undefined ? [] : [Number(le.replace("+Inf", "Infinity"))])),
  );
  return [name, type, [...labels].join(","), [...bounds].join(" ")].join("|");
}

function totalValue(families: Families, name: string): number {
  const samples = families.get(name)?.samples ?? [];
  return samples
    .filter((sample) => sample.name === name || sample.name === `${name}_count`)
    .reduce((sum, { value }) => sum + value, 0);
}

/** The metrics whose values depend only on the calls, not on timing. Histograms are compared by their counts. */
const DETERMINISTIC_METRICS = [
  "etcd_mvcc_put_total",
  "etcd_mvcc_delete_total",
  "etcd_mvcc_txn_total",
  "etcd_debugging_mvcc_keys_total",
  "etcd_debugging_mvcc_current_revision",
  "etcd_debugging_mvcc_compact_revision",
  "etcd_debugging_mvcc_total_put_size_in_bytes",
  "etcd_debugging_mvcc_db_compaction_keys_total",
  "etcd_debugging_mvcc_db_compaction_total_duration_milliseconds",
  "etcd_debugging_lease_granted_total",
  "etcd_debugging_lease_revoked_total",
  "etcd_debugging_lease_ttl_total",
  "etcd_mvcc_hash_duration_seconds",
  "etcd_mvcc_hash_rev_duration_seconds",
  "etcd_disk_backend_defrag_duration_seconds",
  "etcd_disk_defrag_inflight",
  "etcd_network_known_peers",
  "etcd_network_active_peers",
  "etcd_server_health_success",
  "etcd_server_health_failures",
  "etcd_server_healthchecks_total",
  "etcd_server_proposals_pending",
  "etcd_server_proposals_failed_total",
  "etcd_server_quota_backend_bytes",
  "etcd_server_is_learner",
];

/** Lists the feature gates and their states. Kvorum has some that etcd lacks. */
function featureGates(families: Families): readonly string[] {
  const { samples } = families.get("etcd_server_feature_enabled")!;
  return samples.map(({ labels, value }) => `${labels["name"]}=${value}`);
}

function deterministicValues(families: Families): Readonly<Record<string, number>> {
  return Object.fromEntries(DETERMINISTIC_METRICS.map((name) => [name, totalValue(families, name)]));
}

describe.each([
  ["basic", "etcd", "source"],
  ["extensive", "etcd", "source"],
  ["basic", "etcd-3.7", "source-3.7"],
] as const)("with %s metrics, compared with %s", (detail, reference, server) => {
  test("a three-member cluster exposes the same metric families as etcd, with the same types, labels and buckets", async () => {
    const etcdFamilies = withoutFailureMetrics(await collectFamilies(reference, detail));
    const kvorumFamilies = withoutFailureMetrics(await collectFamilies(server, detail));
    expect(featureGates(kvorumFamilies)).toEqual(expect.arrayContaining(featureGates(etcdFamilies)));
    const missing = [...etcdFamilies.keys()].filter((name) => !kvorumFamilies.has(name));
    const additional = [...kvorumFamilies.keys()].filter(
      (name) => !etcdFamilies.has(name) && !isListed(KVORUM_ONLY, name),
    );
    const shared = [...etcdFamilies.keys()].filter((name) => kvorumFamilies.has(name));
    const shapes = (families: Families) =>
      [...families.values()]
        .filter(({ name }) => shared.includes(name))
        .map(describeShape)
        .toSorted();
    expect({ missing, additional }).toEqual({ missing: [], additional: [] });
    expect(shapes(kvorumFamilies)).toEqual(shapes(etcdFamilies));
    expect(deterministicValues(kvorumFamilies)).toEqual(deterministicValues(etcdFamilies));
    for (const { name, help } of kvorumFamilies.values()) expect(help, name).not.toBe("");
    console.log(`${detail}: ${String(shared.length)} families match etcd's`);
  });
});
