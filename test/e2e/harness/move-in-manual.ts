import { readFileSync } from "node:fs";
import { join } from "node:path";
import { kubectlWithInput, loadProgram } from "#/tools/kubernetes/cluster.ts";
import { repositoryRoot } from "#/tools/repository-root.ts";
import { allowsIngress } from "#/test/support/kubernetes/network-policy.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";
import { ROOT } from "./source-chart.ts";

const MANUAL_PAGE = readFileSync(join(repositoryRoot, "docs/operator/move-in.md"), "utf8");

/**
 * Returns the first code block of the page about moving in that contains `text`. The example namespaces `shop` and
 * `web` are replaced by the scenario's namespaces.
 */
export function manualBlock(test, text) {
  const blocks = Array.from(MANUAL_PAGE.matchAll(/^( *)```\w+\n([^]*?)^\1```$/gm), ([, indent, block]) =>
    block.replaceAll(new RegExp(`^${indent}`, "gm"), ""),
  );
  const matchingBlock = blocks.find((block) => block.includes(text));
  if (matchingBlock === undefined) throw new Error(`the manual has no code block with "${text}"`);
  return matchingBlock.replaceAll(/\bshop\b/g, test.namespace).replaceAll(/\bweb\b/g, `${test.namespace}-web`);
}

/**
 * Checks that two applications can use the cluster `main` without the Helm release. One runs in the cluster's namespace
 * and reads its password from the Secret copy that the manual creates. The other runs in another namespace.
 */
export async function checkApplications(test) {
  const webNamespace = `${test.namespace}-web`;
  await using cleanUp = new AsyncDisposableStack();
  await test.kubectl("create", "namespace", webNamespace);
  cleanUp.defer(async () => void (await test.kubectl("delete", "namespace", webNamespace)));
  const secretKeyRef = { name: "etcd-root", key: "etcd-root-password" };
  const sameNamespaceResult = await putFromPod(test, test.namespace, { valueFrom: { secretKeyRef } });
  test.check(
    sameNamespaceResult === "OK",
    `an application logs in with the copy of the password: ${sameNamespaceResult}`,
  );
  const otherNamespaceResult = await putFromPod(test, webNamespace, { value: ROOT.password });
  test.check(otherNamespaceResult === "OK", `an application in another namespace writes: ${otherNamespaceResult}`);
  // The test Kubernetes cluster does not enforce NetworkPolicies, so the test evaluates the stored policy itself.
  const policy = JSON.parse(await test.kubectl("get", "networkpolicy", "main-kvorum", "-o=json"));
  const admitted = [test.namespace, webNamespace, "other"].map((namespace) =>
    allowsIngress(policy, { namespace, labels: {} }, 2379),
  );
  test.check(String(admitted) === "true,true,false", "the NetworkPolicy admits both of their namespaces, and no other");
}

async function putFromPod(test, namespace, password) {
  const container = {
    name: "etcdctl",
    image: await loadProgram("etcdctl"),
    imagePullPolicy: "Never",
    args: [`--endpoints=http://main-client.${test.namespace}.svc:2379`, "--user=root:$(PASSWORD)", "put", "k", "v"],
    env: [{ name: "PASSWORD", ...password }],
    securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: ["ALL"] } },
  };
  const securityContext = { runAsNonRoot: true, seccompProfile: { type: "RuntimeDefault" } };
  const spec = { restartPolicy: "OnFailure", securityContext, containers: [container] };
  const namespaceFlag = `--namespace=${namespace}`;
  await waitUntil("the namespace admits pods", () => test.kubectl(namespaceFlag, "get", "serviceaccount", "default"));
  const pod = { apiVersion: "v1", kind: "Pod", metadata: { name: "application" }, spec };
  await kubectlWithInput(JSON.stringify(pod), namespaceFlag, "create", "-f", "-");
  await test.kubectl(
    namespaceFlag,
    "wait",
    "pod/application",
    "--for=jsonpath={.status.phase}=Succeeded",
    "--timeout=90s",
  );
  return (await test.kubectl(namespaceFlag, "logs", "application")).trim();
}
