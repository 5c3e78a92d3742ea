// Runs two kube-apiservers on three members with authentication, as docs/server/kube-apiserver.md says. One tenant
// fills its quota, restarts, rewrites a large object, floods and cleans up, while the other keeps working.
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { hashAgreement, hashText } from "#/test/support/clients/hash-agreement.ts";
import { Verdicts } from "#/test/support/harness/verdicts.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";
import type { KubeApi, KubeFailure } from "#/test/external/server/api/control-plane/kube-api.ts";
import { readRecipe } from "./recipe.ts";
import { startSharedStore, type SharedStore } from "./shared-store.ts";
import { CONFIG_MAPS, createObject, deleteObject, failureOf, holdLease, repeat } from "./tenant-work.ts";

const MAX_OBJECTS = 200;
const LARGE_BYTES = 200_000;
const REWRITE_PERIODS = 6;
const FLOOD_MS = 10_000;
const ENDPOINTS = "/api/v1/namespaces/default/endpoints/kubernetes";

const recipe = readRecipe();
const verdicts = new Verdicts();
await verdicts.conclude(async () => {
  await using cleanUp = new AsyncDisposableStack();
  const folder = cleanUp.adopt(mkdtempSync(join(tmpdir(), "kvorum-shared-")), (path) =>
    rmSync(path, { recursive: true }),
  );
  const store = await startSharedStore(recipe, folder, cleanUp);
  const first = await store.startTenant("a");
  const other = await store.startTenant("b");
  const stopOther = repeat(
    async (round) => {
      await createObject(other.api, `work-${String(round)}`, 5000);
      await other.api.list(CONFIG_MAPS);
      await deleteObject(other.api, `work-${String(round)}`);
    },
    { pauseMs: 200 },
  );
  cleanUp.defer(async () => void (await stopOther()));

  const names = await fillQuota(first.api);
  first.api.close();
  await first.apiServer.stop();
  const { api } = await store.startTenant("a");
  await checkRestart(store, api);
  const stopRenewing = repeat(await holdLease(api), { pauseMs: 500 });
  cleanUp.defer(async () => void (await stopRenewing()));
  await rewriteLargeObject(store, api, names[0]!);
  await flood(store, api, names);
  checkNoFailure("the first tenant renews a Lease meanwhile", await stopRenewing());

  for (const name of names) await deleteObject(api, name);
  verdicts.check(
    !(await failureOf(createObject(api, "more", LARGE_BYTES))),
    "the first tenant cleans up, and can create objects again",
  );
  checkNoFailure("the other tenant creates, lists and deletes throughout", await stopOther());
  await checkStore(store);
});

/** Creates ever smaller objects until not even an empty one fits, and then grows one beyond the quota. */
async function fillQuota(api: KubeApi): Promise<readonly string[]> {
  const names: string[] = [];
  let refusal: KubeFailure | undefined;
  for (const size of [LARGE_BYTES, 20_000, 2000, 0]) {
    do {
      const name = `object-${String(names.length)}`;
      refusal = await failureOf(createObject(api, name, size));
      if (!refusal) names.push(name);
    } while (!refusal && names.length < MAX_OBJECTS);
  }
  verdicts.check(
    refusal?.status === 500 && refusal.message.includes('quota exceeded for prefix "/tenants/a/configmaps/"'),
    `after ${String(names.length)} objects, the tenant gets ${String(refusal?.message)}`,
  );
  await api.mergePatch(`${CONFIG_MAPS}/${names.at(-1)!}`, { data: { more: "x".repeat(5000) } });
  return names;
}

/** An API server removes its address from the Service when it stops. */
async function checkRestart(store: SharedStore, api: KubeApi): Promise<void> {
  const usage = await store.samples("kvorum_tenant_bytes");
  const usedBytes = usage.find(({ labels }) => labels["prefix"] === "/tenants/a/configmaps/")?.value ?? 0;
  verdicts.check(
    usedBytes > recipe.kindQuotaBytes,
    `the tenant holds ${String(usedBytes)} of ${String(recipe.kindQuotaBytes)} bytes`,
  );
  const subsets = await waitUntil("the Service has endpoints", async () => (await api.call("GET", ENDPOINTS)).subsets, {
    timeoutMs: 30_000,
  });
  verdicts.check(
    subsets[0].addresses.length === 1,
    "its restarted API server is an endpoint of the Service kubernetes",
  );
}

async function rewriteLargeObject(store: SharedStore, api: KubeApi, name: string): Promise<void> {
  const sizeInUse = async (): Promise<number> =>
    Math.max(...(await store.samples("etcd_mvcc_db_total_size_in_use_in_bytes")).map(({ value }) => value));
  const startBytes = await sizeInUse();
  const rewrite = (round: number) => api.mergePatch(`${CONFIG_MAPS}/${name}`, { data: { round: String(round) } });
  const stop = repeat(rewrite);
  let growthBytes = 0;
  for (let ms = 0; ms < REWRITE_PERIODS * recipe.retentionMs; ms += 1000) {
    await sleep(1000);
    growthBytes = Math.max(growthBytes, (await sizeInUse()) - startBytes);
  }
  const { rounds, failures } = await stop();
  const writtenBytes = (rounds - failures.length) * LARGE_BYTES;
  // The page allows a third more than its formula.
  const maxBytes = ((recipe.kindWriteBytesPerSecond * 3 * 2 * recipe.retentionMs) / 1000) * (4 / 3);
  verdicts.check(
    growthBytes <= maxBytes && writtenBytes > maxBytes,
    `rewrites of ${String(writtenBytes)} bytes add at most ${String(growthBytes)} of the allowed ${String(maxBytes)}`,
  );
}

async function flood(store: SharedStore, api: KubeApi, names: readonly string[]): Promise<void> {
  const stop = repeat(
    (round) => api.mergePatch(`${CONFIG_MAPS}/${names[round % names.length]!}`, { data: { round: String(round) } }),
    { workers: 64 },
  );
  await sleep(FLOOD_MS);
  const { rounds, failures } = await stop();
  const refused = failures.filter(({ status, message }) => status === 500 && message.includes("rate limit exceeded"));
  verdicts.check(
    refused.length > 0,
    `the rate limits refuse ${String(refused.length)} of a flood of ${String(rounds)} updates`,
  );
  const delays = await store.samples("kvorum_tenant_delay_seconds_total");
  const leaseDelays = delays.filter(({ labels }) => labels["prefix"] === "/tenants/a/leases/");
  verdicts.check(leaseDelays.length === 0, "no Lease has waited for the limits of its kind");
  const refusals = await store.samples("kvorum_tenant_refused_requests_total");
  const prefixes = new Set(refusals.map(({ labels }) => labels["prefix"] ?? labels["user"]));
  verdicts.check(
    String([...prefixes]) === "/tenants/a/configmaps/",
    `only these limits have refused a request: ${String([...prefixes])}`,
  );
}

function checkNoFailure(work: string, { rounds, failures, longestMs }): void {
  const outcome =
    failures[0]?.message ?? `no error in ${String(rounds)} rounds, of which the longest took ${String(longestMs)} ms`;
  verdicts.check(rounds > 0 && failures.length === 0, `${work}: ${outcome}`);
}

async function checkStore(store: SharedStore): Promise<void> {
  const lines = store.auditLines();
  const denied = lines.filter(({ result }) => result === "Denied");
  verdicts.check(
    lines.some(({ method }) => method === "AuthEnable") && denied.length === 0,
    `the audit log has ${String(lines.length)} lines, and ${String(denied.length)} denials ${JSON.stringify(denied[0] ?? "")}`,
  );
  // A hash depends on the compact revision, so compare them right after a compaction.
  const compactRevisions = async () =>
    (await store.samples("etcd_debugging_mvcc_compact_revision")).map(({ value }) => value);
  const previous = Math.max(...(await compactRevisions()));
  await waitUntil(
    "all members have compacted again",
    async () => Math.min(...(await compactRevisions())) > previous || undefined,
    { timeoutMs: 60_000 },
  );
  const agreement = await hashAgreement(store.cluster.members);
  verdicts.check(agreement.isEqual, `the members have equal hashes ${hashText(agreement)}`);
}
