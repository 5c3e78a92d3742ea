import { randomBytes } from "node:crypto";
import { must } from "../../../server/base/assert.ts";
import { loadImage } from "../../../tools/kubernetes/cluster.ts";
import { ensureReleaseBuilt, releaseFolder } from "../../integration/promises/built-release.ts";
import { LAST_FORMAT_1_RELEASE } from "../../integration/promises/releases.ts";
import { waitUntil } from "../../support/time/wait-until.ts";
import type { ClusterUnderTest } from "../harness/cluster-under-test.ts";
import type { Scenario } from "../harness/scenario.ts";
import type { TestCase } from "../harness/test-case.ts";

const ROLLOUT_LIMIT_MS = 480_000;
const OLD_IMAGE = `localhost/kvorum:${LAST_FORMAT_1_RELEASE.name}`;

/** Upgrades from a release without value files and rolls back, both before and after the cluster has used them. */
export const scenario: Scenario = {
  title: "an upgrade and a helm rollback leave a cluster healthy, and value files can be enabled and removed again",
  run: async (test) => {
    await ensureReleaseBuilt(LAST_FORMAT_1_RELEASE);
    const folder = releaseFolder(LAST_FORMAT_1_RELEASE);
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
  const step = async (name: string, action: () => Promise<unknown>, image: string, format?: number): Promise<void> => {
    await writeLargeValues(cluster, name, values);
    const uids = (await cluster.pods()).map(({ metadata }) => metadata.uid);
    await action();
    const time = await cluster.waitUntilRecovered(3, uids, ROLLOUT_LIMIT_MS);
    const images = await test.kubectl("get", "pods", "x-0", "x-1", "x-2", "--output=jsonpath={..spec..image}");
    test.check(images === [image, image, image].join(" "), `${name}: after ${time} the members run ${images}`);
    const formats = ((await cluster.status()).members ?? []).map(({ dataFormat }) => dataFormat);
    test.check(
      formats.length === 3 && formats.every((reported) => reported === format),
      `${name}: the reported formats are ${JSON.stringify(formats)}`,
    );
    test.check(await hasValues(cluster, values), `${name}: every member has all ${String(values.size)} large values`);
  };
  const renewAll = async (): Promise<void> => {
    await cluster.patch({ storage: { renewal: "Automatic", generation: 1 } });
  };
  await step("upgrade", () => test.operator.install(test.image), test.image, 1);
  await step("rollback", () => test.operator.rollBack(), OLD_IMAGE);
  await step("second upgrade", () => test.operator.install(test.image), test.image, 1);
  await step("value files on", () => cluster.patch({ storage: { valueFiles: true } }), test.image, 2);
  await step("premature rollback", () => rollBackTooEarly(test, cluster), test.image, 2);
  await step("renewal", renewAll, test.image, 1);
  await step("second rollback", () => test.operator.rollBack(), OLD_IMAGE);
  await test.checkInvariants(cluster);
}

/** Rolls back while the volumes have value files, and repairs the cluster with another upgrade. */
async function rollBackTooEarly(test: TestCase, cluster: ClusterUnderTest): Promise<void> {
  await test.operator.rollBack();
  const isRefused = async (): Promise<true | undefined> =>
    JSON.stringify(await cluster.pods()).includes("has format 2, written by a newer release") || undefined;
  await waitUntil("a member refuses its volume", isRefused, { timeoutMs: ROLLOUT_LIMIT_MS, everyMs: 500 });
  await test.operator.install(test.image);
  await cluster.patch({ storage: { valueFiles: false } });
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
