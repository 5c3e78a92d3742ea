import {
  needsOperator,
  SAVE_FROM_POD,
  SYMPTOMS,
  unprovokedSymptoms,
} from "#/test/support/docs/troubleshooting-page.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";
import { runCommands } from "../harness/follow-runbook.ts";
import { put, withClient } from "../harness/large-writes.ts";
import type { Scenario } from "../harness/scenario.ts";
import type { TestCase } from "../harness/test-case.ts";

const SPEC = {
  replicas: 1,
  storage: { size: "1Gi" },
  image: { pullPolicy: "Never" },
  tls: { mode: "Disabled" },
} as const;

/** Clusters whose only pod cannot run, with the status that kubectl lists, and the cause that the page must show. */
const BROKEN = [
  ["large", { resources: { requests: { cpu: "1000" } } }, "Pending", /Insufficient cpu.*add a node that fits/],
  [
    "unbound",
    { storage: { size: "1Gi", storageClassName: "none" } },
    "Pending",
    /ProvisioningFailed.*check that StorageClass/,
  ],
  [
    "small",
    { resources: { limits: { memory: "24Mi" } } },
    "OOMKilled",
    /MemberUnhealthy: small-0 .*raise its memory limit of 24Mi/,
  ],
  [
    "mistyped",
    { server: { extraArgs: [{ name: "max-txn-opps", value: "256" }] } },
    "CrashLoopBackOff",
    /exit code 1: .*max-txn-opps/,
  ],
] as const;

const provoked = new Set<string>();

/** Provokes the entries of the troubleshooting page that need the operator. The suite `troubleshooting` has the rest. */
export const scenario: Scenario = {
  title: "the troubleshooting page's commands show why a pod does not run, or a cluster does not serve",
  run: async (test) => {
    for (const [name, spec, status, cause] of BROKEN) {
      await test.applyKvorum("EtcdCluster", name, { ...SPEC, ...spec });
      const isListed = async () => (await test.kubectl("get", "pod", `${name}-0`)).includes(status) || undefined;
      await waitUntil(`${name}-0 is ${status}`, isListed, { timeoutMs: 180_000, everyMs: 500 });
      await lookUp(test, status === "Pending" ? "Pod stuck in Pending" : status, cause, name);
      await test.kubectl("delete", "etcdcluster", name, "--wait=false");
    }
    await provokeOutages(test);
    const missing = unprovokedSymptoms(provoked, needsOperator);
    test.check(missing.length === 0, ["every entry with a kubectl command was provoked", ...missing].join("; "));
  },
};

async function provokeOutages(test: TestCase): Promise<void> {
  const spec = { ...SPEC, replicas: 3, server: { quotaBackendBytes: "2Mi" } } as const;
  const cluster = await test.createCluster("x", spec, { writesPerSecond: 0 });
  await cluster.waitUntilSettled(3);
  await lookUp(test, "etcdserver: request is too large", /"max-request-bytes":1572864/);
  await cluster.withMemberDown(2, async () => {
    await lookUp(test, "etcdserver: unhealthy cluster", /PodPending: x-2 cannot start.* cordoned/);
    await cluster.deletePods(1);
    await lookUp(
      test,
      "etcdserver: no leader",
      /QuorumLost: .*quorum-lost\.md#quorumlost[^]*PodPending: x-1 [^]*PodPending: x-2 [^]*peer became inactive/,
    );
  });
  await cluster.waitUntilSettled(3);
  await withClient(cluster, async (client) => {
    await waitUntil("a write is refused", () => put(client, "key").then(() => undefined, String));
  });
  await lookUp(
    test,
    "etcdserver: mvcc: database space exceeded",
    /NoSpace: the database has reached its quota[^]*no-space\.md#nospace[^]*etcd_server_quota_backend_bytes/,
  );
}

/** Runs an entry's commands until they show the cause, because the operator needs a moment to report it. */
async function lookUp(test: TestCase, heading: string, cause: RegExp, NAME = "x"): Promise<void> {
  // etcdctl's --cluster dials names that resolve only inside Kubernetes.
  const lines = SYMPTOMS.get(heading)!.filter((command) => !command.startsWith("etcdctl "));
  const commands = (lines.every(needsOperator) ? "" : SAVE_FROM_POD) + lines.join("\n");
  let output = "";
  const showsCause = async () => {
    output = await runCommands(test, commands, { NAME, POD: `${NAME}-0` }).catch(String);
    return cause.test(output) || undefined;
  };
  const isShown = await waitUntil(heading, showsCause, { timeoutMs: 120_000, everyMs: 2000 }).catch(() => false);
  test.check(isShown, `${heading}:\n${output}`);
  provoked.add(heading);
}
