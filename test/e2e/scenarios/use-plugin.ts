import { execFileSync, spawnSync } from "node:child_process";
import { mkdtempDisposableSync, readdirSync, readFileSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parse } from "yaml";
import { findCondition } from "../harness/cluster-under-test.ts";
import { runPlugin } from "../harness/run-plugin.ts";
import type { Scenario } from "../harness/scenario.ts";

const etcdctlAsRoot = (test, cluster, ...args) => runPlugin(test, ["etcdctl", cluster, "--as-root", "--", ...args]);

async function checkPluginSucceeds(test, args, expected, options) {
  const { code, stdout, text } = await runPlugin(test, args, options);
  test.check(code === 0 && expected.test(stdout), `kubectl kvorum ${args.join(" ")}${text}`);
}

/** Tests the `kubectl kvorum` commands that inspect a cluster or run etcdctl against it. */
export const inspectWithPlugin: Scenario = {
  id: "plugin-inspect",
  title: "kubectl kvorum status, etcdctl, top and report, and etcdctl in a pod",
  run: async (test) => {
    const cluster = await test.createCluster("x", { replicas: 3 });
    await cluster.waitUntilSettled(3);
    using folder = mkdtempDisposableSync(join(tmpdir(), "kvorum-plugin-"));
    const health = await test.kubectl("exec", "x-1", "--", "etcdctl", "endpoint", "health", "-w", "json");
    test.check(JSON.parse(health)[0].health === true, `etcdctl in a pod reaches its member: ${health}`);

    await checkPluginSucceeds(test, ["status", "x"], /Status: +Ready\n[^]*x-2 +\w+ +Healthy +\d+ +\d+/);
    await checkPluginSucceeds(test, ["etcdctl", "x", "--", "put", "/hidden-key/a/b", "hidden-value"], /^OK/, {
      env: { TMPDIR: folder.path },
    });
    const portForwardPids = spawnSync("pgrep", ["-f", `port-forward.*${test.namespace}`]).stdout.toString();
    test.check(
      readdirSync(folder.path).length === 0 && portForwardPids === "",
      "it leaves no key file and no port-forward",
    );
    await checkPluginSucceeds(
      test,
      ["etcdctl", "x", "--as-root", "--", "endpoint", "status", "-w", "table"],
      /(127\.0\.0\.1[^]*){3}/,
    );
    await etcdctlAsRoot(test, "x", "snapshot", "save", join(folder.path, "x.db"));
    test.check(statSync(join(folder.path, "x.db")).size > 0, "it saves a snapshot");
    test.check((await etcdctlAsRoot(test, "x", "lease", "revoke", "1")).code === 1, "it exits with etcdctl's code");

    await checkPluginSucceeds(
      test,
      ["top", "x", "--duration=2s", "--depth=1"],
      /^\/hidden-key\/ +1 +27 B +0\.0$[^]*^Total .* [1-9][\d.]+$/m,
    );
    await inspectReport(test, folder.path);
    await cluster.withMemberDown(2, async () => {
      await cluster.waitFor(
        "it is degraded",
        ({ status }) => findCondition(status?.conditions, "Degraded")?.status === "True",
      );
      await checkPluginSucceeds(
        test,
        ["status", "x"],
        /MemberUnhealthy: x-2 .*\n +Follow docs\/runbooks\/member-unhealthy\.md/,
      );
    });
    await cluster.waitUntilSettled(3);
  },
};

async function inspectReport(test, folder) {
  const permissions = [{ access: "Read", prefix: "/hidden-key/" }];
  await test.applyKvorum("EtcdUser", "reader", { clusterRef: { name: "x" }, permissions });
  const file = join(folder, "report.tar.gz");
  await checkPluginSucceeds(test, ["report", "x", "--file", file], /^wrote /);
  execFileSync("tar", ["-xzf", file, "-C", folder]);
  const paths = readdirSync(folder, { recursive: true }).filter((path) => /\.(yaml|log|txt)$/.test(path));
  const reportText = paths.map((path) => readFileSync(join(folder, path), "utf8")).join("\n");
  const isComplete = ["ready to serve client requests", "as a learner", "etcd_server_has_leader", "kind: Event"].every(
    (text) => reportText.includes(text),
  );
  test.check(
    isComplete,
    `the report has the logs, metrics and events: ${paths.map((path) => path.split("/").slice(1).join("/")).join(" ")}`,
  );
  await reportAsViewer(test, join(folder, "viewer.tar.gz"));
  test.check(!/hidden-|PRIVATE KEY|LS0tLS1|kind: Secret/.test(reportText), "it has no key name, value or Secret");
}

async function reportAsViewer(test, file) {
  await test.kubectl("create", "rolebinding", "viewer", "--clusterrole=view", "--user=viewer");
  await test.kubectl("create", "role", "clusters", "--verb=get", "--resource=etcdclusters");
  await test.kubectl("create", "rolebinding", "clusters", "--role=clusters", "--user=viewer");
  await checkPluginSucceeds(test, ["report", "x", "--as=viewer", "--file", file], /^wrote /);
  const paths = execFileSync("tar", ["-tzf", file], { encoding: "utf8" });
  test.check(/events\.yaml/.test(paths) && /x-0\.log/.test(paths), "a user with the role view gets events and logs");
}

export const changeWithPlugin: Scenario = {
  id: "plugin-change",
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
    await checkPluginSucceeds(test, ["restore", "x"], /x-restored is restored/);
    test.check((await readValue("x-restored")) === "backed up", "the new cluster has the backup's data");
    await undoFromOtherCluster(test);
    await test.kubectl("delete", "etcdcluster", "x-restored");

    for (const ordinal of [0, 1]) await test.kubectl("delete", "pvc", `data-x-${ordinal}`, "--wait=false");
    await test.kubectl("delete", "pod", "x-0", "x-1", "--grace-period=1");
    await cluster.waitFor("the status names the surviving member", ({ status }) => {
      const areLostMembersWaiting = status?.members?.slice(0, 2).every(({ phase }) => phase === "Waiting") === true;
      return areLostMembersWaiting && findCondition(status?.conditions, "RecoveryPossible")?.status === "True";
    });
    await checkPluginSucceeds(test, ["status", "x"], /run "kubectl kvorum recover x/);
    await checkPluginSucceeds(test, ["recover", "x", "--yes"], /x is recovered/);
    test.check((await readValue("x")) === "newer", "the recovered cluster has the newest write");

    const refused = await runPlugin(test, ["restore", "x", "--in-place"], { input: "n\n" });
    test.check(
      refused.code === 1 && (await readValue("x")) === "newer",
      `an in-place restore asks for confirmation${refused.text}`,
    );
    await checkPluginSucceeds(test, ["restore", "x", "--in-place", "--yes"], /x is restored/);
    test.check((await readValue("x")) === "backed up", "the cluster has the backup's data");
  },
};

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
