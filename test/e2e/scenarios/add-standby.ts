import { readFileSync } from "node:fs";
import { join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { parse } from "yaml";
import { findCondition } from "#/operator/types/condition.ts";
import { repositoryRoot } from "#/tools/repository-root.ts";
import type { Scenario } from "../harness/scenario.ts";
import { countKeys, write } from "../harness/standby/site-checks.ts";
import { provideLoadBalancers, withCutLink } from "../harness/standby/site-link.ts";
import { otherSite, TwoSites } from "../harness/standby/two-sites.ts";

const ADD = "Add a standby";
const README = parse(/```yaml\n([^]*?)```/.exec(readFileSync(join(repositoryRoot, "README.md"), "utf8"))[1]);
const CHANGED = {
  server: { autoCompaction: { retention: "30m" } },
  resources: { requests: { cpu: "20m", memory: "128Mi" }, limits: { memory: "512Mi" } },
};

export const scenario: Scenario = {
  title: "one command adds a standby, which has the primary's settings and users after a switchover and a failover",
  run: (test) =>
    TwoSites.run(test, async (two) => {
      await two.startPrimary({ ...README.spec, ...CHANGED });
      await addInTwoRuns(two);
      await repeatAfterChanges(two);
      await two.switchTo("west");
      await checkNewPrimary(two, "west", "switchover");
      const refusal = await two.follow(ADD).catch(String);
      test.check(refusal.includes("east is not the primary"), `the old direction is refused\n${refusal}`);
      await two.patch("west", { autoReplace: { nodeGoneFor: "20m" } });
      await two.follow(ADD, undefined, "west");
      await withCutLink(() => two.failOver("west"));
      await checkNewPrimary(two, "east", "failover");
    }),
};

const interrupted = (command) =>
  `${command.trim()} &
    until kubectl get etcdcluster west --context west >/dev/null 2>&1; do kill -0 $!; sleep 1; done
    kill $!; wait $! || echo "exit code $?"`;

async function addInTwoRuns(two) {
  const [first] = await Promise.all([two.follow(ADD, interrupted), provideLoadBalancers(two.cleanUp, two.sites, 3)]);
  two.test.check(first.includes("exit code 143"), `the first run is interrupted\n${first}`);
  const second = await two.follow(ADD);
  two.test.check(second.includes("west has no backups yet"), `the second one finishes\n${second}`);
  for (const name of ["east", "west"]) {
    const { conditions } = (await two.cluster(name)).status;
    const { status, message } = findCondition(conditions, "SwitchoverPossible");
    two.test.check(status === "True", `by then, ${name} says: ${message}`);
    await two.waitForReason(name, "FailoverPossible", "FailoverReady");
  }
}

async function repeatAfterChanges(two) {
  const { test, sites } = two;
  await sites.west.applyKvorum("EtcdUser", "stray", { clusterRef: { name: "west" }, roles: ["root"] });
  await two.waitForReason("east", "SwitchoverPossible", "SwitchoverBlocked");
  const { stdout } = await two.shell("kubectl kvorum status east --context east");
  test.check(/west reports: EtcdUser stray/.test(stdout), `the primary shows the standby's obstacle\n${stdout}`);
  await two.patch("east", { autoReplace: { nodeGoneFor: "10m" } });
  await two.patch("west", { deletionPolicy: "Delete" });
  const permissions = [{ prefix: "/app/", access: "Read" }];
  await sites.east.applyKvorum("EtcdUser", "reader", { clusterRef: { name: "east" }, permissions });
  const output = await two.follow(ADD, (command) => `${command.trim()} --prune`);
  test.check(output.includes("west keeps its own deletionPolicy"), `a third run brings the changes\n${output}`);
}

const settingsOf = ({ spec: { replicas, resources, autoReplace, auth, storage }, status }) => {
  return { replicas, resources, autoReplace, auth, storage, settings: status.settings };
};

async function checkNewPrimary(two, name, cause) {
  const { test, sites } = two;
  const [primary, former] = [await two.cluster(name), await two.cluster(otherSite(name))];
  const isSame = primary.status.partner.role === "Primary" && isDeepStrictEqual(...[primary, former].map(settingsOf));
  test.check(isSame, `after the ${cause}, ${name} has the old primary's ${JSON.stringify(settingsOf(primary))}`);
  const pods = JSON.stringify(await sites[name].objects.pods(name));
  test.check(pods.includes("--auto-compaction-retention=30m"), "its members compact");
  await sites[name].kubectl("wait", "etcduser/app", "etcduser/reader", "--for=condition=Ready", "--timeout=2m");
  await write(two, name, `/app/${cause}`, 1);
  test.check((await countKeys(two, name, "/app/switchover")) === 1, "the user logs in, and has its keys");
  const outside = (await two.client(name)).kv.put({ key: Buffer.from("/other") }, { timeoutMs: 5000 });
  const refusal = String(await outside.catch(String));
  test.check(refusal.includes("permission denied"), `outside its prefix, it gets ${refusal}`);
}
