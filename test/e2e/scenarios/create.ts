import type { Scenario } from "../harness/scenario.ts";

const AVAILABLE_MAX_MS = 120_000;

/** Creates a new three-member cluster, and checks its status, related objects and HTTP ports. */
export const scenario: Scenario = {
  title: "create a three-member cluster",
  run: async (test) => {
    const startMs = performance.now();
    const cluster = await test.createCluster("x", { replicas: 3 });
    await test.kubectl("wait", "--for=condition=Available", "etcdcluster/x", "--timeout=240s");
    const availableMs = performance.now() - startMs;
    test.checkFigure(
      availableMs <= AVAILABLE_MAX_MS,
      `Available within two minutes: ${(availableMs / 1000).toFixed(1)} s`,
    );
    await cluster.waitUntilSettled(3);
    test.report(`the cluster has three voters after ${((performance.now() - startMs) / 1000).toFixed(1)} s`);
    const memberAddedEvents = await cluster.waitForEvents("MemberAdded", 3);
    test.check(memberAddedEvents.length === 3, `MemberAdded is reported ${String(memberAddedEvents.length)} times`);
    const { endpoints, members = [] } = await cluster.status();
    const clientUrl = `${test.isPlain ? "http" : "https"}://x-client.${test.namespace}.svc:2379`;
    test.check(
      endpoints?.client === clientUrl,
      `status.endpoints.client is the URL that clients use: ${String(endpoints?.client)}`,
    );
    test.check(
      members.length === 3 &&
        members.every(
          ({ id, version, raftTerm }) => id !== undefined && version !== undefined && raftTerm !== undefined,
        ),
      `status.members has the ID, version and Raft term of each member: ${members.map(({ name, id, role }) => `${name} ${String(id)} ${String(role)}`).join(", ")}`,
    );
    const minAvailable = await test.kubectl(
      "get",
      "poddisruptionbudget",
      "x-kvorum",
      "--output=jsonpath={.spec.minAvailable}",
    );
    test.check(
      minAvailable === "2",
      `the PodDisruptionBudget keeps two of three members available (minAvailable ${minAvailable})`,
    );
    const policy = await test.kubectl("get", "networkpolicy", "x-kvorum", "--output=jsonpath={.spec.policyTypes}");
    test.check(policy === '["Ingress"]', `a NetworkPolicy restricts access to the members (${policy})`);
    const [pod] = await test.objects.pods("x");
    const metricsUrl = `http://${pod?.status?.podIP ?? ""}:2381`;
    const text = await (await fetch(`${metricsUrl}/metrics`)).text();
    test.check(text.includes("etcd_server_has_leader 1"), "metrics are served on a separate port");
    const { status } = await fetch(`${metricsUrl}/v3/kv/range`, { method: "POST", body: '{"key":"YQ=="}' });
    test.check(status === 404, `the metrics port does not serve the API: a read returns ${String(status)}`);
    const requests = ["readyz", "metrics"].map((page) => fetch(`http://${pod?.status?.podIP ?? ""}:2382/${page}`));
    const codes = (await Promise.all(requests)).map((response) => response.status).join();
    test.check(codes === "200,404", `the probe port serves /readyz but not /metrics: ${codes}`);
  },
};
