import { parse } from "yaml";
import { findCondition } from "../harness/cluster-under-test.ts";
import { runPlugin, etcdctlAsRoot, checkPluginSucceeds } from "../harness/run-plugin.ts";
import type { Scenario } from "../harness/scenario.ts";

export const scenario: Scenario = {
  title: "kubectl kvorum backup, restore, restart, renew and recover",
  needsS3: true,
  run: async (test) => {
    const cluster = await test.createCluster("x", { replicas: 3 });
    await cluster.waitUntilSettled(3);
    await checkPluginSucceeds(test, ["restart", "x"], /all members of x have restarted/);
    await checkPluginSucceeds(test, ["renew", "x", "x-0"], /replaced data-x-0/, { input: "y\n" });
    await test.checkInvariants(cluster);

    await etcdctlAsRoot(test, "x", "put", "k", "backed up");
    await checkPluginSucceeds(test, ["backup", "x"], /verified revision \d+/);
    await etcdctlAsRoot(test, "x", "put", "k", "newer");
    const manifest = parse((await runPlugin(test, ["restore", "x", "--dry-run"])).stdout);
    test.check(manifest.spec.template.storage.size === "1Gi", "a dry run prints the original's settings");
    const readValue = async (name) => (await etcdctlAsRoot(test, name, "get", "k", "--print-value-only")).stdout.trim();
    await checkRestore(test, [], /x-restored is restored/);
    test.check((await readValue("x-restored")) === "backed up", "the new cluster has the backup's data");
    await undoFromOtherCluster(test);
    await test.kubectl("delete", "etcdcluster", "x-restored");

    for (const ordinal of [0, 1]) await test.kubectl("delete", "pvc", `data-x-${ordinal}`, "--wait=false");
    await test.kubectl("delete", "pod", "x-0", "x-1", "--grace-period=1");
    await cluster.waitFor("the status names the surviving member", ({ status }) => {
      const areLostMembersWaiting = status?.members?.slice(0, 2).every(({ phase }) => phase === "Waiting") === true;
      return areLostMembersWaiting && findCondition(status?.conditions, "RecoveryPossible")?.status === "True";
    });
    await checkPluginSucceeds(test, ["status", "x"], /Critical \(QuorumLost\)[^]*Next: kubectl kvorum recover x/);
    const recovery = await runPlugin(test, ["recover", "x", "--yes"]);
    test.check(
      recovery.stdout.includes("x is recovered") && /s\] adding members$/m.test(recovery.stderr),
      `kubectl kvorum recover x${recovery.text}`,
    );
    test.check((await readValue("x")) === "newer", "the recovered cluster has the newest write");

    const refused = await runPlugin(test, ["restore", "x", "--in-place"], { input: "n\n" });
    test.check(
      refused.code === 1 && (await readValue("x")) === "newer",
      `an in-place restore asks for confirmation${refused.text}`,
    );
    await checkRestore(test, ["--in-place", "--yes"], /x is restored/);
    test.check((await readValue("x")) === "backed up", "the cluster has the backup's data");
    await checkProblems(test, cluster);
  },
};

/** Checks that a restore prints each phase once, apart from the figures of a long one, and no error. */
async function checkRestore(test, flags, expected) {
  const { code, stdout, stderr, text } = await runPlugin(test, ["restore", "x", ...flags]);
  const lines = [...stderr.matchAll(/^\[\d+s\] (.*)/gm)].map(([, line]) => line);
  const isBrief = lines.every((line) => /^(Validating|Fetching|Seeding|Joining): [^(]*$/.test(line));
  test.check(code === 0 && expected.test(stdout) && isBrief, `kubectl kvorum restore x ${flags.join(" ")}${text}`);
}

/** Gives the cluster a pod that fits on no node, and an autoGrow that its StorageClass cannot serve. */
async function checkProblems(test, cluster) {
  await cluster.waitUntilSettled(3);
  await cluster.patch({ storage: { autoGrow: { limit: "2Gi" } }, resources: { requests: { cpu: "900" } } });
  await cluster.waitFor("a pod is pending", ({ status }) =>
    status?.members?.some(({ reason }) => reason === "PodPending"),
  );
  const lines =
    /Degraded +PodPending: x-\d .{0,100}Insufficient cpu\).* Next: kubectl describe pod .*\nWarning +CannotAutoGrow/;
  await checkPluginSucceeds(test, ["status", "x"], lines);
}

/**
 * Checks that an EtcdUser of `x` can copy a key from `x-restored` with the undo command. That cluster has a different
 * CA and different users.
 */
async function undoFromOtherCluster(test) {
  if (test.isPlain) return;
  await etcdctlAsRoot(test, "x-restored", "put", "/shop/a", "lost");
  const permissions = [{ access: "ReadWrite", prefix: "/shop/" }];
  for (const [user, name] of [
    ["shop", "x"],
    ["shop-past", "x-restored"],
  ]) {
    await test.applyKvorum("EtcdUser", user, { clusterRef: { name }, permissions });
    await test.kubectl("wait", `etcduser/${user}`, "--for=condition=Ready", "--timeout=60s");
  }
  const undoArgs = ["undo", "x", "--prefix=/shop/", "--from=x-restored", "--secret=shop"];
  const { code, stderr, text } = await runPlugin(test, undoArgs);
  const expectedError = /cannot read x-restored: .*pass --from-as-root, or --from-secret/;
  test.check(
    code === 1 && expectedError.test(stderr),
    `the undo error names the cluster that denied access and the flags to use${text}`,
  );
  await checkPluginSucceeds(test, [...undoArgs, "--from-as-root"], /^\+ \/shop\/a /);
  await checkPluginSucceeds(test, [...undoArgs, "--from-secret=shop-past", "--apply"], /Wrote 1 keys/);
}
