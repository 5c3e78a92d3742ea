import { RUNBOOKS } from "#/operator/types/cluster/runbook.ts";
import { hexId } from "#/operator/types/hex-id.ts";
import { Client } from "#/server/client/client.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";
import { findCondition } from "../harness/cluster-under-test.ts";
import { followRunbook, waitForReason } from "../harness/follow-runbook.ts";
import type { Scenario } from "../harness/scenario.ts";
import type { TestCase } from "../harness/test-case.ts";

const ROOT = { name: "root", password: "secret" } as const;
const SPEC = {
  replicas: 1,
  storage: { size: "1Gi" },
  image: { pullPolicy: "Never" },
  tls: { mode: "Disabled" },
  // The runbooks about policies print nothing for a cluster that has no policy.
  limits: [{ prefix: "/tenant/", bytes: "1Mi" }],
} as const;

/** Causes a series of problems in one cluster, and fixes each with the commands from its runbook. */
export const scenario: Scenario = {
  title: "the runbook commands work as written",
  run: async (test) => {
    await test.kubectl("create", "service", "clusterip", "x-client", "--tcp=80");
    await test.applyKvorum("EtcdCluster", "x", SPEC);
    await repair(test, "ForeignObject", "bootstrap.md#delete-the-object", { OBJECT: "service/x-client" });
    await repairClientProblems(test);
    await patchCluster(test, { tls: { mode: "Disabled" } });
    await repair(test, "TlsNeeded", "access.md#turn-authentication-off");
    await test.kubectl("delete", "pvc", "data-x-0", "--wait=false");
    await patchCluster(test, { server: { quotaBackendBytes: "64Mi" } });
    await repair(test, "RolloutBlocked", "changes.md#scale-up");

    await followRunbook(test, "members.md#replace-the-disk", { POD: "x-2" });
    await waitForReason(test, "Progressing", "ReplacingMember");
    await waitForReason(test, "Ready", "ClusterAvailable");
    await followRunbook(test, "bootstrap.md#start-over");
    await followRunbook(test, "backups.md#delete-the-claims");
    test.check((await test.objects.claims("x")).length === 0, "the cluster and its claims are gone");
  },
};

async function repairClientProblems(test: TestCase): Promise<void> {
  const [pod] = await test.objects.pods("x");
  const endpoint = `http://${pod?.status?.podIP ?? ""}:2379`;
  const variables = { POD: "x-0", ETCDCTL_ENDPOINTS: endpoint };
  for (const link of Object.values(RUNBOOKS))
    test.check((await followRunbook(test, link, variables)) !== "", `${link} prints output`);
  await followRunbook(test, "bootstrap.md#save-both", variables);
  const client = new Client({ endpoints: [endpoint] });
  try {
    const { member } = await client.cluster.memberAdd({ peerURLs: ["http://127.0.0.1:1"], isLearner: true });
    await repair(test, "ForeignMember", "changes.md#remove-the-member", { ...variables, ID: hexId(member?.ID ?? 0n) });
    await client.auth.userAdd(ROOT);
    await client.auth.userGrantRole({ user: ROOT.name, role: "root" });
    await client.auth.authEnable({});
    await turnAuthenticationOff(test, endpoint);
    await client.auth.authEnable({});
    await repair(test, "LoginRequired", "access.md#give-the-operator-a-login");
  } finally {
    client.close();
  }
}

/** While the operator lacks a login, the cluster keeps serving. The operator resumes once it needs none. */
async function turnAuthenticationOff(test: TestCase, endpoint: string): Promise<void> {
  const conditions = await waitUntil("LoginRequired is reported", async () => {
    const { status } = (await test.objects.cluster("x")) ?? {};
    return findCondition(status?.conditions, "Degraded")?.reason === "LoginRequired" ? status?.conditions : undefined;
  });
  const statuses = ["Available", "QuorumHealthy"].map((type) => findCondition(conditions, type)?.status);
  test.check(statuses.join() === "True,True", `it is Available, with a quorum (${statuses.join(", ")})`);
  const root = new Client({ endpoints: [endpoint], user: ROOT });
  await root.auth.authDisable({}).finally(() => root.close());
  await waitForReason(test, "Progressing", "AsWanted");
  await waitForReason(test, "Ready", "ClusterAvailable");
}

/**
 * Waits until the Ready condition reports `reason`, runs the commands of the runbook section `link`, and waits until
 * the cluster is available.
 */
async function repair(test: TestCase, reason: string, link: string, variables = {}): Promise<void> {
  await waitForReason(test, "Ready", reason);
  await followRunbook(test, link, variables);
  await waitForReason(test, "Ready", "ClusterAvailable");
}

async function patchCluster(test: TestCase, spec: object): Promise<void> {
  await test.kubectl("patch", "etcdcluster", "x", "--type=merge", `--patch=${JSON.stringify({ spec })}`);
}
