import { waitUntil } from "#/test/support/time/wait-until.ts";
import { findCondition } from "../harness/cluster-under-test.ts";
import { takeSnapshots } from "../harness/etcdutl.ts";
import { checkNewIncarnation } from "../harness/check-new-incarnation.ts";
import { followRunbook, waitForReason } from "../harness/follow-runbook.ts";
import { etcdctlAsRoot, runPlugin } from "../harness/run-plugin.ts";
import type { Scenario } from "../harness/scenario.ts";
import { stopPod } from "../harness/stop-pod.ts";
import type { TestCase } from "../harness/test-case.ts";
import { readAppendedKeys } from "../observer/appending-client.ts";

const LATE_KEYS = 9;

/** Two of three disks are permanently lost, and a user follows the instructions in the status. */
export const scenario: Scenario = {
  title:
    "two of three disks are lost, and the cluster recovers from the third, and later from the newest stopped volume",
  needsS3: true,
  run: async (test) => {
    const originalCluster = await test.createCluster("x", { replicas: 3 });
    await originalCluster.waitUntilSettled(3);
    const { writes } = originalCluster.observer.writer;
    await waitUntil("200 keys are written", () => (writes.length >= 200 ? true : undefined), { timeoutMs: 60_000 });
    const { clusterID: oldClusterId } = await originalCluster.status();
    await test.checkInvariants(originalCluster);
    const recoveredCluster = test.observe("x", 0);
    const snapshots = await takeSnapshots(recoveredCluster);
    for (const ordinal of [0, 1])
      await test.kubectl("delete", "persistentvolumeclaim", `data-x-${String(ordinal)}`, "--wait=false");
    // Delete all pods at once, as in a node failure. The surviving member must then report its revision even though
    // there is no leader.
    await test.kubectl("delete", "pod", "x-0", "x-1", "x-2", "--grace-period=1", "--wait=false");
    const { status } = await recoveredCluster.waitFor("the status names the surviving member", (object) => {
      const areLostMembersWaiting =
        object.status?.members?.slice(0, 2).every(({ phase }) => phase === "Waiting") === true;
      return areLostMembersWaiting && findCondition(object.status?.conditions, "RecoveryPossible")?.status === "True";
    });
    const message = findCondition(status?.conditions, "RecoveryPossible")?.message ?? "";
    test.check(message.startsWith("x-2 has revision"), `the status names the survivor: ${message}`);

    await recoverWithWrongCredentials(test);
    // The finalizer prevents the unresponsive pod from being removed, as an unreachable node would.
    await test.kubectl("patch", "pod", "x-1", "--type=merge", "--patch=metadata: {finalizers: [example.com/silent]}");
    const startMs = performance.now();
    await followRunbook(test, "quorum-lost.md#try-again");
    await recoveredCluster.waitFor("the operator waits for the unresponsive pod", (object) => {
      return /^waiting for x-1 to stop.*out-of-service/.test(
        findCondition(object.status?.conditions, "Ready")?.message ?? "",
      );
    });
    test.check(
      !(await test.kubectl("get", "jobs")).includes("x-restore"),
      "no restore starts while an old pod may still be running",
    );
    await test.kubectl("patch", "pod", "x-1", "--type=merge", "--patch=metadata: {finalizers: null}");
    await recoveredCluster.waitUntilSettled(3);
    test.report(`three members serve again after ${((performance.now() - startMs) / 1000).toFixed(1)} s`);

    const [firstMember] = await recoveredCluster.servingMembers();
    const storedKeys = firstMember ? await readAppendedKeys(firstMember.client) : new Map<string, never>();
    const survivingWrites = writes.filter(({ key, revision }) => storedKeys.get(key)?.modRevision === revision);
    test.check(
      survivingWrites.length === writes.length,
      `${String(survivingWrites.length)} of ${String(writes.length)} writes are preserved`,
    );
    const { clusterID } = await recoveredCluster.status();
    test.check(
      clusterID !== oldClusterId,
      `the cluster has a new ID: ${String(clusterID)}, before ${String(oldClusterId)}`,
    );
    await checkNewIncarnation(test, recoveredCluster, snapshots);
    await followRunbook(test, "quorum-lost.md#withdraw");
    await test.checkInvariants(recoveredCluster, { except: ["I3", "I4"] });
    await recoverFromStoppedVolume(test);
    await insistOnOlderMember(test);
  },
};

async function recoverFromStoppedVolume(test: TestCase): Promise<void> {
  await leaveOnlyLaggingMember(test, "first/");
  const { code, stdout, text } = await runPlugin(test, ["recover", "x"], { input: "y\n" });
  test.check(code === 0 && /recovered from revision \d+ of x-[12]/.test(stdout), `a stopped member's data wins${text}`);
  test.check((await countKeys(test, "first/")) === LATE_KEYS, `the cluster has the ${LATE_KEYS} keys that x-0 lacked`);
}

async function insistOnOlderMember(test: TestCase): Promise<void> {
  await leaveOnlyLaggingMember(test, "second/");
  const named = ["recover", "x", "--member=x-0", "--yes"];
  const blocked = await runPlugin(test, named);
  const [, newer] = /error: RecoveryBlocked.*?insteadOf to ([\w,-]+)/.exec(blocked.stderr) ?? [];
  test.check(blocked.code === 1 && newer !== undefined, `a recovery from an older member stops${blocked.text}`);
  const { code, stdout, text } = await runPlugin(test, [...named, `--instead-of=${newer}`]);
  test.check(code === 0 && (await countKeys(test, "second/")) === 0, `it continues once a person insists${text}`);
  const printed = stdout.trim().split("\n").at(-1).trim();
  const reversal = await runPlugin(test, printed.split(" ").slice(2), { input: "y\n" });
  const count = await countKeys(test, "second/");
  test.check(count === LATE_KEYS, `its last command brings back ${count} of ${LATE_KEYS} keys${reversal.text}`);
}

/** Writes keys while x-0 is down, and then lets only x-0 run. */
async function leaveOnlyLaggingMember(test: TestCase, prefix: string): Promise<void> {
  await stopPod(test, "x-0");
  await waitForReason(test, "Ready", "MemberUnhealthy");
  for (let number = 0; number < LATE_KEYS; number++) await etcdctlAsRoot(test, "x", "put", prefix + number, "late");
  await Promise.all(["x-1", "x-2"].map((pod) => stopPod(test, pod)));
  await test.kubectl("delete", "pod", "x-0");
  const isSurvivor = async () => (await test.objects.cluster("x")).status.members[0].survivor;
  await waitUntil("only x-0 runs", isSurvivor, { timeoutMs: 120_000, everyMs: 500 });
}

async function countKeys(test: TestCase, prefix: string): Promise<number> {
  const { code, stdout, text } = await etcdctlAsRoot(test, "x", "get", "--prefix", prefix, "--keys-only");
  if (code !== 0) throw new Error(`x cannot be read:${text}`);
  return stdout.split("\n").filter((line) => line.startsWith(prefix)).length;
}

/** Starts a recovery that fails because of wrong backup store credentials, and then corrects the credentials. */
async function recoverWithWrongCredentials(test: TestCase): Promise<void> {
  const credentials = { SECRET: "s3-credentials", ACCESS_KEY: "demo", SECRET_KEY: "demo-secret" };
  await followRunbook(test, "backups.md#replace-the-keys", { ...credentials, SECRET_KEY: "wrong" });
  await followRunbook(test, "quorum-lost.md#recover", { STORE: "s3" });
  await waitForReason(test, "Progressing", "RecoveryBlocked");
  await followRunbook(test, "backups.md#replace-the-keys", credentials);
}
