// Runs two kube-apiservers on one cluster of three members, each under its own prefix. One fills its quota and then
// cleans up, while the other keeps working.
import { setTimeout as sleep } from "node:timers/promises";
import { KUBERNETES_MINOR } from "../../tools/kubernetes/binaries.ts";
import { BareApiServer, type KubectlResult } from "../support/kubernetes/bare-api-server.ts";
import { Cluster } from "../support/members/cluster.ts";
import { hashAgreement, hashText } from "../support/clients/hash-agreement.ts";
import { metricByLabel, PolicyVolume } from "../support/kubernetes/policy-volume.ts";
import { serverBinary } from "../support/members/server-binary.ts";
import { Verdicts } from "../support/harness/verdicts.ts";

const QUOTA_BYTES = 1_000_000;
const MAX_OBJECTS = 200;

const verdicts = new Verdicts();
await verdicts.conclude(async () => {
  await using cleanUp = new AsyncDisposableStack();
  const cluster = await Cluster.create({ binary: serverBinary("kvorum"), size: 3 });
  cleanUp.defer(() => cluster.destroy());
  const policy = new PolicyVolume(cluster.folder, { limits: [{ eachUnder: "/tenants/", bytes: QUOTA_BYTES }] });
  for (const member of cluster.members) member.start(`--policy-file=${policy.path}`);
  await cluster.start();
  const startTenant = async (prefix: string): Promise<BareApiServer> =>
    cleanUp.adopt(await BareApiServer.start(KUBERNETES_MINOR, { endpoints: cluster.endpoints, prefix }), (server) =>
      server.stop(),
    );
  const [full, other] = [await startTenant("/tenants/full"), await startTenant("/tenants/other")];

  const otherResults: KubectlResult[] = [];
  const useOther = (): void => {
    otherResults.push(create(other, "work", 50_000), deleteWithFinalizer(other, "work"));
  };
  const { names, refusal } = fillQuota(full, useOther);
  verdicts.check(
    refusal.includes('quota exceeded for prefix "/tenants/full/"'),
    `after ${String(names.length)} objects, kubectl shows the tenant's refusal: ${refusal}`,
  );
  const usedBytes = (await metricByLabel(cluster.member(0), "kvorum_tenant_bytes", "prefix"))["/tenants/full/"] ?? 0;
  verdicts.check(Math.abs(usedBytes - QUOTA_BYTES) < 1000, `the tenant holds ${String(usedBytes)} bytes`);

  // kube-apiserver renews its identity lease every ten seconds.
  const renewTimes = (): string =>
    full.kubectl(["get", "leases", "-n", "kube-system", "-o", "jsonpath={.items[*].spec.renewTime}"]).text;
  const renewedAt = renewTimes();
  await sleep(12_000);
  verdicts.check(renewTimes() > renewedAt, "the full tenant's API server still renews its lease");
  verdicts.check(full.kubectl(["get", "--raw", "/readyz"]).isDone, "the full tenant's API server is ready");
  useOther();

  const marked = full.kubectl(["delete", "configmaps", ...names, "--wait=false"]);
  verdicts.check(marked.isDone, "the full tenant marks all its objects for deletion, which makes each larger");
  verdicts.check(!create(full, "more", 0).isDone, "their finalizers keep the tenant full");
  useOther();
  const failed = names.map((name) => deleteWithFinalizer(full, name)).find(({ isDone }) => !isDone);
  verdicts.check(!failed, `the full tenant removes the finalizers${failed ? `: ${failed.text}` : ""}`);
  verdicts.check(create(full, "more", 100_000).isDone, "the tenant can create objects again");

  const otherFailure = otherResults.find(({ isDone }) => !isDone);
  const refusals = await Promise.all(
    cluster.members.map((member) => metricByLabel(member, "kvorum_tenant_refused_requests_total", "prefix")),
  );
  verdicts.check(
    !otherFailure && refusals.every((byPrefix) => !("/tenants/other/" in byPrefix)),
    `the other tenant got no error in ${String(otherResults.length)} commands${otherFailure ? `: ${otherFailure.text}` : ""}`,
  );
  const agreement = await hashAgreement(cluster.members);
  verdicts.check(agreement.isEqual, `the members have equal hashes ${hashText(agreement)}`);
});

/** Creates ever smaller objects until not even an empty one fits. Calls `between` after each size. */
function fillQuota(server: BareApiServer, between: () => void) {
  const names: string[] = [];
  let refusal = "";
  for (const size of [200_000, 20_000, 2000, 0]) {
    while (names.length < MAX_OBJECTS) {
      const name = `object-${String(names.length)}`;
      const { isDone, text } = create(server, name, size);
      if (!isDone) {
        refusal = text;
        break;
      }
      names.push(name);
    }
    between();
  }
  return { names, refusal };
}

function create(server: BareApiServer, name: string, size: number): KubectlResult {
  const metadata = { name, finalizers: ["example.com/hold"] };
  const object = { apiVersion: "v1", kind: "ConfigMap", metadata, data: { text: "x".repeat(size) } };
  return server.kubectl(["create", "--validate=false", "-f", "-"], JSON.stringify(object));
}

function deleteWithFinalizer(server: BareApiServer, name: string): KubectlResult {
  const marked = server.kubectl(["delete", "configmap", name, "--wait=false"]);
  if (!marked.isDone) return marked;
  return server.kubectl(["patch", "configmap", name, "--type=merge", "-p", '{"metadata":{"finalizers":null}}']);
}
