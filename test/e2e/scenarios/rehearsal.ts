import { PutObjectCommand } from "@aws-sdk/client-s3";
import { generateIdentity } from "age-encryption";
import { waitUntil } from "#/test/support/time/wait-until.ts";
import { findCondition } from "../harness/cluster-under-test.ts";
import { s3Client } from "../harness/s3-server.ts";
import type { Scenario } from "../harness/scenario.ts";

/**
 * Tests rehearsals, which are trial restores of a backup in a temporary Job. The schedule's Restorable condition must
 * report a success and each kind of failure.
 */
export const scenario: Scenario = {
  title:
    "a restore rehearsal succeeds, or reports a lost key, too little memory, a damaged backup or an unschedulable Job",
  needsS3: true,
  run: async (test) => {
    const cluster = await test.createCluster("x", { replicas: 1 });
    await cluster.waitUntilSettled(1);
    const setKey = (key) =>
      test.apply({ apiVersion: "v1", kind: "Secret", metadata: { name: "age" }, stringData: { "key.txt": key } });
    const key = await generateIdentity();
    await setKey(key);
    await test.kubectl(
      "patch",
      "etcdbackupstore",
      "s3",
      "--type=merge",
      "--patch=spec: {encryption: {keySecretRef: {name: age}}, compression: Zstd, jobs: {scratch: {}}}",
    );
    const scheduleStatus = async () =>
      JSON.parse(await test.kubectl("get", "etcdbackupschedule", "h", "-o=json")).status;
    let specChangeCount = 0;
    const expectRehearsalResult = async (expected) => {
      // Changing the spec makes the operator repeat a rehearsal that did not pass.
      const spec = {
        clusterRef: { name: "x" },
        storeRef: { name: "s3" },
        schedule: "@yearly",
        immediate: true,
        startingDeadlineSeconds: 3600 + specChangeCount++,
      };
      await test.applyKvorum("EtcdBackupSchedule", "h", { ...spec, rehearsal: { schedule: "* * * * *" } });
      const findMatch = async () =>
        [findCondition((await scheduleStatus()).conditions, "Restorable")].find((restorable) =>
          expected.test(`${restorable.status} ${restorable.reason}`),
        );
      const { reason, message } = await waitUntil(`Restorable is ${expected}`, findMatch, {
        timeoutMs: 180_000,
        everyMs: 1000,
      });
      test.report(`${reason}: ${message}`);
    };
    // The cluster is paused, so its members keep their resources and the change affects only the rehearsal's Job.
    await cluster.patch({ paused: true, resources: { requests: { cpu: "900" } } });
    await expectRehearsalResult(/Unknown Unschedulable/);
    await cluster.patch({ resources: { requests: null, limits: { memory: "256Mi" } } });
    await test.kubectl("delete", "job", "h-rehearsal");
    await expectRehearsalResult(/True/);
    const { backup, revision, seconds } = (await scheduleStatus()).lastRehearsal;
    test.check(revision > 1 && seconds > 0, `the status has the revision ${revision} and ${seconds} s`);

    await setKey(await generateIdentity());
    await expectRehearsalResult(/False KeyNotFound/);
    await setKey(key);
    await test.kubectl(
      "patch",
      "etcdbackupstore",
      "s3",
      "--type=merge",
      "--patch=spec: {jobs: {resources: {limits: {memory: 256Mi}}}}",
    );
    await cluster.patch({ resources: { limits: { memory: "48Mi" } } });
    await expectRehearsalResult(/False (OOMKilled|OutOfMemory)/);
    await overwriteBackupObject(test, await test.kubectl("get", "etcdbackup", backup, "-o=jsonpath={.status.key}"));
    await expectRehearsalResult(/False Damaged/);
    await cluster.patch({ paused: false, resources: null });
    await cluster.waitUntilSettled(1);
  },
};

async function overwriteBackupObject(test, Key) {
  const s3 = await s3Client(test);
  await s3.send(new PutObjectCommand({ Bucket: "backups", Key, Body: "something else" })).finally(() => s3.destroy());
}
