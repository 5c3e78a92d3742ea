import { randomBytes } from "node:crypto";
import { must } from "#/server/lib/base/assert.ts";
import { loadImage } from "#/tools/kubernetes/cluster.ts";
import { ensureReleaseBuilt, releaseFolder } from "#/test/integration/promises/built-release.ts";
import { LAST_RELEASE } from "#/test/integration/promises/releases.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";
import type { ClusterUnderTest } from "../harness/cluster-under-test.ts";
import type { Scenario } from "../harness/scenario.ts";
import type { TestCase } from "../harness/test-case.ts";

const ROLLOUT_LIMIT_MS = 480_000;
const OLD_IMAGE = `localhost/kvorum:${LAST_RELEASE.name}`;

/** Upgrades from a release with an older data format, and rolls back to it although it cannot open the volumes. */
export const scenario: Scenario = {
  title: "an upgrade keeps the data, and so does a helm rollback to a release that cannot open it",
  run: async (test) => {
    await ensureReleaseBuilt(LAST_RELEASE);
    const folder = releaseFolder(LAST_RELEASE);
    await loadImage({ folder, image: OLD_IMAGE });
    try {
      await test.operator.install(OLD_IMAGE, folder);
      await changeReleases(test);
    } finally {
      await test.operator.install(test.image);
    }
  },
};

async function changeReleases(test: TestCase): Promise<void> {
  const cluster = await test.createCluster("x", { replicas: 3 });
  await cluster.waitUntilSettled(3);
  const values = new Map<string, Buffer>();
  const step = async (name: string, action: () => Promise<unknown>, restartsAll: boolean): Promise<void> => {
    const { image } = test;
    await writeLargeValues(cluster, name, values);
    const uids = restartsAll ? (await cluster.pods()).map(({ metadata }) => metadata.uid) : [];
    await action();
    const time = await cluster.waitUntilRecovered(3, uids, ROLLOUT_LIMIT_MS);
    const images = await test.kubectl("get", "pods", "x-0", "x-1", "x-2", "--output=jsonpath={..spec..image}");
    test.check(images === [image, image, image].join(" "), `${name}: after ${time} the members run ${images}`);
    const formats = ((await cluster.status()).members ?? []).map(({ dataFormat }) => dataFormat);
    test.check(
      formats.length === 3 && formats.every((reported) => reported === 5),
      `${name}: the reported formats are ${JSON.stringify(formats)}`,
    );
    test.check(await hasValues(cluster, values), `${name}: every member has all ${String(values.size)} large values`);
  };
  await step("upgrade", () => test.operator.install(test.image), true);
  await step("refused rollback", () => rollBackAndRepair(test, cluster), false);
  await test.checkInvariants(cluster);
}

/** Rolls back until a member refuses its volume, and repairs the cluster with another upgrade. */
async function rollBackAndRepair(test: TestCase, cluster: ClusterUnderTest): Promise<void> {
  await test.operator.rollBack();
  const isRefused = async (): Promise<true | undefined> =>
    JSON.stringify(await cluster.status()).includes("has format 5, written by a newer release") || undefined;
  await waitUntil("a member refuses its volume", isRefused, { timeoutMs: ROLLOUT_LIMIT_MS, everyMs: 500 });
  await test.operator.install(test.image);
}

async function writeLargeValues(cluster: ClusterUnderTest, prefix: string, values: Map<string, Buffer>): Promise<void> {
  const { client } = must((await cluster.servingMembers())[0], "a member is serving");
  for (let index = 0; index < 20; index++) {
    const [key, value] = [`large/${prefix}/${String(index)}`, randomBytes(10_000)];
    await client.kv.put({ key: Buffer.from(key), value });
    values.set(key, value);
  }
}

async function hasValues(cluster: ClusterUnderTest, values: ReadonlyMap<string, Buffer>): Promise<boolean> {
  const members = await cluster.servingMembers(3);
  for (const { client } of members) {
    const { kvs } = await client.kv.range({ key: Buffer.from("large/"), rangeEnd: Buffer.from("large0") });
    const isEqual = kvs.every(({ key, value }) => values.get(Buffer.from(key).toString())?.equals(value));
    if (kvs.length !== values.size || !isEqual) return false;
  }
  return members.length === 3;
}
