import type { Scenario } from "../harness/scenario.ts";
import { waitUntil } from "../../support/wait-until.ts";

const AVAILABLE_MAX_MS = 120_000;

/** Creates a new three-member cluster, and checks its status, related objects and HTTP ports. */
export const createThree: Scenario = {
  id: "create",
  title: "create a cluster of three",
  run: async (test) => {
    const startMs = performance.now();
    const cluster = await test.createCluster("x", { replicas: 3 });
    await test.kubectl("wait", "--for=condition=Available", "etcdcluster/x", "--timeout=240s");
    const availableMs = performance.now() - startMs;
    test.checkTime(
      availableMs <= AVAILABLE_MAX_MS,
      `Available within two minutes: ${(availableMs / 1000).toFixed(1)} s`,
    );
    await cluster.waitUntilSettled(3);
    test.check(true, `three members vote after ${((performance.now() - startMs) / 1000).toFixed(1)} s`);
    const added = await waitUntil("MemberAdded is told three times", async () => {
      const events = await cluster.events("MemberAdded");
      return events.length >= 3 ? events : undefined;
    });
    test.check(added.length === 3, `MemberAdded is told ${String(added.length)} times`);
    const { endpoints, members = [] } = await cluster.status();
    const client = `${test.isPlain ? "http" : "https"}://x-client.${test.namespace}.svc:2379`;
    test.check(
      endpoints?.client === client,
      `status.endpoints.client is what a client types: ${String(endpoints?.client)}`,
    );
    test.check(
      members.length === 3 &&
        members.every(
          ({ id, version, raftTerm }) => id !== undefined && version !== undefined && raftTerm !== undefined,
        ),
      `status.members has id, version and raft term of each: ${members.map(({ name, id, role }) => `${name} ${String(id)} ${String(role)}`).join(", ")}`,
    );
    const budget = await test.kubectl(
      "get",
      "poddisruptionbudget",
      "x-kvorum",
      "--output=jsonpath={.spec.minAvailable}",
    );
    test.check(budget === "2", `evictions leave two of three (minAvailable ${budget})`);
    const policy = await test.kubectl("get", "networkpolicy", "x-kvorum", "--output=jsonpath={.spec.policyTypes}");
    test.check(policy === '["Ingress"]', `a NetworkPolicy says who reaches the members (${policy})`);
    const [pod] = await test.objects.pods("x");
    const metrics = `http://${pod?.status?.podIP ?? ""}:2381`;
    const text = await (await fetch(`${metrics}/metrics`)).text();
    test.check(text.includes("etcd_server_has_leader 1"), "metrics are had on a port of their own");
    const { status } = await fetch(`${metrics}/v3/kv/range`, { method: "POST", body: '{"key":"YQ=="}' });
    test.check(status === 404, `which serves nothing else: a read is answered with ${String(status)}`);
    const requests = ["readyz", "metrics"].map((page) => fetch(`http://${pod?.status?.podIP ?? ""}:2382/${page}`));
    const codes = (await Promise.all(requests)).map((response) => response.status).join();
    test.check(codes === "200,404", `the port of the probes has /readyz, and no /metrics: ${codes}`);
  },
};
