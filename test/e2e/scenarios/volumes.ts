import { writeFileSync } from "node:fs";
import { join } from "node:path";
import type { EtcdBackup } from "#/operator/types/backup/etcd-backup.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";
import { findCondition } from "../harness/cluster-under-test.ts";
import { followRunbook } from "../harness/follow-runbook.ts";
import type { Scenario } from "../harness/scenario.ts";
import type { TestCase } from "../harness/test-case.ts";

/** Two of three members fail to start. The data of one is intact, and the data of the other is damaged. */
export const scenario: Scenario = {
  title: "a recovery backs up the volume of a member that does not start, and keeps a damaged volume",
  needsS3: true,
  run: async (test) => {
    const originalCluster = await test.createCluster("x", { replicas: 3 });
    await originalCluster.waitUntilSettled(3);
    const { writes } = originalCluster.observer.writer;
    await waitUntil("200 keys are written", () => (writes.length >= 200 ? true : undefined), { timeoutMs: 60_000 });
    await test.checkInvariants(originalCluster);
    const recoveredCluster = test.observe("x", 0);
    writeFileSync(join(await volumePath(test, "data-x-0"), "member/format"), "not what was written");
    writeFileSync(join(await volumePath(test, "data-x-1"), "owner.json"), "not what was written");
    await test.kubectl("delete", "pod", "x-0", "x-1", "--grace-period=1");
    await recoveredCluster.waitFor("the status names the surviving member", ({ status }) => {
      return findCondition(status?.conditions, "RecoveryPossible")?.status === "True";
    });

    await followRunbook(test, "quorum-lost.md#recover", { POD: "x-2", STORE: "s3" });
    await recoveredCluster.waitFor(
      "three members serve beside the damaged volume",
      ({ status }) => {
        const isKept = findCondition(status?.conditions, "VolumesKept")?.message.includes("data-x-0") === true;
        return isKept && status.voters === 3 && findCondition(status.conditions, "Ready")?.status === "True";
      },
      240_000,
    );
    await followRunbook(test, "restores.md#release-a-copy", { POD: "x-0" });
    await recoveredCluster.waitUntilSettled(3);
    const { items } = JSON.parse(await test.kubectl("get", "etcdbackups", "-o=json")) as { items: EtcdBackup[] };
    const [damaged, intact, survivor] = ["x-0", "x-1", "x-2"].map(
      (pod) => items.find(({ spec }) => spec.member === pod)?.status,
    );
    test.check(intact?.phase === "Verified", `the volume of x-1 is backed up: ${String(intact?.message)}`);
    test.check(
      intact?.revision === survivor?.revision && intact?.hashKV === survivor?.hashKV,
      `that backup has the survivor's revision and HashKV: ${String(intact?.revision)}, ${String(intact?.hashKV)}`,
    );
    const reason = findCondition(damaged?.conditions, "Failed")?.reason;
    test.check(reason === "VolumeUnreadable", `the volume of x-0 is skipped: ${String(damaged?.message)}`);
    const [event] = await recoveredCluster.waitForEvents("VolumeNotBackedUp");
    test.check(event?.note?.includes("x-0") === true, `an event reports the skipped volume: ${String(event?.note)}`);
    await test.checkInvariants(recoveredCluster, { except: ["I3", "I4"] });
  },
};

/** Returns the path of a claim's volume on the node. */
async function volumePath(test: TestCase, claim: string): Promise<string> {
  const volume = await test.kubectl("get", "persistentvolumeclaim", claim, "-o=jsonpath={.spec.volumeName}");
  return (await test.kubectl("get", "persistentvolume", volume.trim(), "-o=jsonpath={.spec.local.path}")).trim();
}
