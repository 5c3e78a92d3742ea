import { waitUntil } from "#/test/support/time/wait-until.ts";
import { findCondition } from "../harness/cluster-under-test.ts";
import { createReadmeCluster } from "../harness/readme-cluster.ts";

const MINUTE_MS = 60_000;
const key = Buffer.from("hot");

export const scenario = {
  title: "the README's manifest compacts its history after an hour, and its archive has no gap",
  needsS3: true,
  hasOwnStep: true,
  run: async (test) => {
    const cluster = await createReadmeCluster(test, 0);
    const schedule = { clusterRef: { name: "example" }, storeRef: { name: "s3" }, schedule: "@yearly" };
    await test.applyKvorum("EtcdBackupSchedule", "h", { ...schedule, archive: { period: "30s" } });
    const [{ client }] = await cluster.servingMembers();
    const startMs = Date.now();
    const writes = [];
    const isKept = (revision) =>
      client.kv.range({ key, revision }).then(
        () => true,
        (error) => (error.message.includes("has been compacted") ? false : Promise.reject(error)),
      );
    const writeUntilCompacted = async () => {
      const { header } = await client.kv.put({ key, value: Buffer.from(String(writes.length)) });
      writes.push({ revision: header.revision, atMs: Date.now() });
      return !(await isKept(writes[0].revision));
    };
    await waitUntil("the first write is compacted", writeUntilCompacted, { timeoutMs: 75 * MINUTE_MS, everyMs: 5000 });
    const minutes = (Date.now() - startMs) / MINUTE_MS;
    test.check(minutes >= 60, `the first write is compacted after ${minutes.toFixed(0)} minutes`);
    const recent = writes.find(({ atMs }) => Date.now() - atMs < 60 * MINUTE_MS);
    test.check(await isKept(recent.revision), "the writes of the last hour remain");

    const { revision } = (await client.kv.put({ key })).header;
    const archived = async () => {
      const { status } = JSON.parse(await test.kubectl("get", "etcdbackupschedule", "h", "--output=json"));
      return status.archive?.revision >= revision && status;
    };
    const status = await waitUntil("the archive has the last write", archived, {
      timeoutMs: 10 * MINUTE_MS,
      everyMs: 5000,
    });
    test.check(
      findCondition(status.conditions, "Archiving").status === "True" &&
        Date.parse(status.archive.recoverableFrom) < recent.atMs + 10 * MINUTE_MS,
      `the archive still reaches back to ${status.archive.recoverableFrom}`,
    );
  },
};
