import { etcdctlAsRoot, checkPluginSucceeds, runPlugin } from "../harness/run-plugin.ts";
import { execFileSync, spawnSync } from "node:child_process";
import { mkdtempDisposableSync, readdirSync, readFileSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { findCondition } from "../harness/cluster-under-test.ts";
import type { Scenario } from "../harness/scenario.ts";

/** Tests the `kubectl kvorum` commands that inspect a cluster or run etcdctl against it. */
export const scenario: Scenario = {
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
    await inspectActivity(test);
    await inspectReport(test, folder.path);
    await test.kubectl("wait", "--for=condition=Ready", "etcduser/reader", "--timeout=60s");
    await cluster.withMemberDown(0, async () => {
      await cluster.waitFor(
        "it is degraded",
        ({ status }) => findCondition(status?.conditions, "Degraded")?.status === "True",
      );
      await checkPluginSucceeds(
        test,
        ["status", "x"],
        /Status: +Degraded [^]*MemberUnhealthy: x-0 .* Follow docs\/runbooks\/members\.md#memberunhealthy\. Next: kubectl /,
      );
      await inspectActivityWithoutFirstMember(test);
    });
    await cluster.waitUntilSettled(3);
    await inspectHibernated(test, cluster);
  },
};

async function inspectActivity(test) {
  const tables = /^MEMBER .*\nx-0 .*\nx-1 .*\nx-2 [^]*^CLIENT [^]*^MOST WRITTEN [^]*^SLOWEST CALL /m;
  const { stdout, stderr, text } = await runPlugin(test, ["top", "x", "--no-scan"]);
  test.check(tables.test(stdout) && !/^PREFIX/m.test(stdout) && stderr === "", `top --no-scan reads no keys${text}`);
  await checkPluginSucceeds(
    test,
    ["top", "x", "--duration=0s", "--member=x-1"],
    /out x-0 and x-2[^]*^x-1 [^]*^PREFIX/m,
  );
  for (const [flag, fields] of [
    ["--no-scan", "activity"],
    ["--duration=0s", "activity,seconds,prefixes,total"],
  ]) {
    const json = JSON.parse((await runPlugin(test, ["top", "x", flag, "-o", "json"])).stdout);
    const isComplete = Object.keys(json).join() === fields && json.activity.members.length === 3;
    test.check(isComplete, `the JSON of top ${flag} has ${fields}`);
  }
}

async function inspectActivityWithoutFirstMember(test) {
  const silence = /^Main cause: x-0 does not respond\.\n +Its pod is Pending[^]*^x-1 [^]*^x-2 [^]*^PREFIX/m;
  await checkPluginSucceeds(test, ["top", "x", "--as-root", "--duration=0s"], silence);
  const asUser = ["top", "x", "--secret=reader", "--prefix=/hidden-key/", "--duration=0s"];
  const { code, stdout, stderr, text } = await runPlugin(test, asUser);
  const isScanned = code === 0 && /^PREFIX .*\n\/hidden-key\/a\/ +1 /.test(stdout);
  test.check(isScanned && stderr.includes("pass --as-root"), `a user gets its prefixes, and no activity${text}`);
}

async function inspectHibernated(test, cluster) {
  await cluster.scale(0);
  await cluster.waitFor(
    "it is hibernated",
    ({ status }) => findCondition(status?.conditions, "Hibernated")?.status === "True",
  );
  for (const flags of [[], ["--no-scan"]]) {
    const { code, stderr, text } = await runPlugin(test, ["top", "x", ...flags]);
    test.check(
      code === 1 && stderr.includes('see "kubectl kvorum status x"'),
      `top fails with the next command${text}`,
    );
  }
  await cluster.scale(3);
  await cluster.waitUntilSettled(3);
}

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
