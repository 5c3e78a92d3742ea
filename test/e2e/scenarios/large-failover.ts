import { randomBytes } from "node:crypto";
import { waitUntil } from "#/test/support/time/wait-until.ts";
import type { Scenario } from "../harness/scenario.ts";
import { TwoSites } from "../harness/standby/two-sites.ts";

const STORE_MB = Number(process.env["KVORUM_STORE_MB"] ?? 3000);
const VALUE_BYTES = 10_000;
const VALUES_PER_MB = 1e6 / VALUE_BYTES;
const WRITERS = 4;
const TARGET_MS = 60_000;
const SPEC = { storage: { size: `${3 * STORE_MB + 4000}M` }, server: { quotaBackendBytes: `${STORE_MB + 2000}M` } };
const WAIT = { timeoutMs: 300_000 + 400 * STORE_MB, everyMs: 200 };
const RANGE = { key: Buffer.from("/app/fill/"), rangeEnd: Buffer.from("/app/fill0"), countOnly: true };

export const scenario: Scenario = {
  title: `a standby with ${STORE_MB} MB fails over in place`,
  needsS3: true,
  hasOwnStep: true,
  run: (test) =>
    TwoSites.run(test, async (two) => {
      await two.setUp({ spec: SPEC, beforeStandby: () => fill(two) });
      const schedule = { clusterRef: { name: "west" }, storeRef: { name: "s3" }, schedule: "0 0 29 2 *" };
      await test.applyKvorum("EtcdBackupSchedule", "rare", schedule);
      await two.waitForReason("west", "FailoverPossible", "FailoverReady");
      await two.follow("Fence a site by hand");
      await two.waitForReason("west", "RecoveryPossible", "SurvivorFound");
      await Promise.all([two.failOver(), timeFailover(two)]);
      const { clusterID } = (await two.cluster("west")).status;
      const findBackup = async () => (await test.objects.backups()).find(({ status }) => status?.phase === "Verified");
      const { status } = await waitUntil("a backup is verified", findBackup, WAIT);
      test.check(status.clusterID === clusterID, "the new cluster has a backup");
    }),
};

async function fill(two) {
  const client = await two.client("east");
  let next = 0;
  const writer = async () => {
    for (let megabyte = next++; megabyte < STORE_MB; megabyte = next++) {
      const success = Array.from({ length: VALUES_PER_MB }, (_, index) => {
        const value = { key: Buffer.from(`/app/fill/${megabyte}/${index}`), value: randomBytes(VALUE_BYTES) };
        return { request: { case: "requestPut", value } };
      });
      await client.kv.txn({ success }, { timeoutMs: 60_000 });
    }
  };
  await Promise.all(Array.from({ length: WRITERS }, writer));
}

async function timeFailover(two) {
  const { test } = two;
  const client = await two.client("west");
  const until = (what, predicate) =>
    waitUntil(what, async () => predicate(await two.cluster("west")) || undefined, WAIT);
  await until("the request exists", ({ spec }) => spec.recovery);
  const startMs = Date.now();
  const elapsed = () => `${((Date.now() - startMs) / 1000).toFixed(0)} s after the request`;
  const put = () => client.kv.put({ key: Buffer.from("/app/first"), value: Buffer.from("1") }, { timeoutMs: 2000 });
  await waitUntil("west accepts a write", put, WAIT);
  test.checkFigure(Date.now() - startMs <= TARGET_MS, `the new primary accepted a write ${elapsed()}`);
  for (const count of [2, 3]) {
    await until(
      `it has ${count} members`,
      ({ status }) => status.voters === count && !status.seeding && status.partner.role === "Primary",
    );
    test.report(`it had ${count} members ${elapsed()}`);
  }
  const { count } = await client.kv.range(RANGE, { timeoutMs: 60_000 });
  test.check(Number(count) === STORE_MB * VALUES_PER_MB, `it has ${count} keys`);
}
