import { join } from "node:path";
import { parseAllDocuments } from "yaml";
import { readChartExample } from "../../../tools/demo/manifests.ts";
import { etcdctlBinary, NEWER_ETCD } from "../../../tools/programs/etcd-binaries.ts";
import { goBinary } from "../../../tools/programs/go-binaries.ts";
import { loadProgram } from "../../../tools/kubernetes/cluster.ts";
import { repositoryRoot } from "../../../tools/repository-root.ts";
import type { Scenario } from "../harness/scenario.ts";
import type { TestCase } from "../harness/test-case.ts";

const GO_EXAMPLE = "go-example";
const RESTRICTED_SECURITY_CONTEXT = {
  runAsNonRoot: true,
  allowPrivilegeEscalation: false,
  capabilities: { drop: ["ALL"] },
  seccompProfile: { type: "RuntimeDefault" },
};

/**
 * Runs etcd's own clients in pods that are configured only by a mounted Secret. They first use the cluster's connection
 * Secret, and then an EtcdUser's Secret with authentication enabled.
 */
export const scenario: Scenario = {
  title: "etcdctl and the Go client connect with a mounted Secret",
  run: async (test) => {
    etcdctlBinary();
    buildGoExample();
    const [etcdctlImage, goImage] = [await loadProgram("etcdctl"), await loadProgram(GO_EXAMPLE)];
    const checkWithSecret = async (secret: string): Promise<void> => {
      await runPod(test, { name: `go-${secret}`, secret, image: goImage, args: [] });
      const args = ["get", "shop/open", "--print-value-only"];
      const value = await runPod(test, { name: `etcdctl-${secret}`, secret, image: etcdctlImage, args });
      test.check(value === "yes", `with the Secret ${secret} etcdctl reads what the Go example has written: ${value}`);
      await runPod(test, { name: `delete-${secret}`, secret, image: etcdctlImage, args: ["del", "shop/open"] });
    };
    const cluster = await test.createCluster("x", { replicas: 3, tls: { mode: "Required" } });
    await cluster.waitUntilSettled(3);
    await checkWithSecret("x-connection");

    cluster.observer.useTls(await test.certificate("x-kvorum-operator", "x-client"));
    const permissions = [{ access: "ReadWrite", prefix: "shop/" }];
    await test.applyKvorum("EtcdUser", "shop", { clusterRef: { name: "x" }, permissions });
    await cluster.patch({ auth: { enabled: true } });
    await cluster.waitFor("authentication is on", ({ status }) => status?.auth?.enabled === true);
    await test.kubectl("wait", "--for=condition=Ready", "etcduser/shop", "--timeout=60s");
    await checkWithSecret("shop");
  },
};

function buildGoExample(): void {
  const sources = [join(repositoryRoot, "charts/kvorum/examples/client.go")];
  const builds = [{ name: GO_EXAMPLE, path: "." }];
  goBinary([{ name: GO_EXAMPLE, require: [`go.etcd.io/etcd/client/v3@${NEWER_ETCD}`], sources, builds }], GO_EXAMPLE);
}

interface ClientPod {
  readonly name: string;
  readonly secret: string;
  readonly image: string;
  readonly args: readonly string[];
}

/**
 * Runs the pod from the example `cluster-with-tls.yaml` with a different program and Secret, and returns its output.
 */
async function runPod(test: TestCase, { name, secret, image, args }: ClientPod): Promise<string> {
  const [, document] = parseAllDocuments(
    readChartExample("cluster-with-tls.yaml").replaceAll("secure-connection", secret),
  );
  const pod = document?.toJS() as { readonly spec: { readonly containers: readonly object[] } };
  const program = {
    image,
    imagePullPolicy: "Never",
    command: undefined,
    args,
    securityContext: RESTRICTED_SECURITY_CONTEXT,
  };
  const containers = pod.spec.containers.map((container) => ({ ...container, ...program }));
  await test.apply({ ...pod, metadata: { name }, spec: { ...pod.spec, containers } });
  await test.kubectl("wait", "--for=jsonpath={.status.phase}=Succeeded", `pod/${name}`, "--timeout=60s");
  return (await test.kubectl("logs", name)).trim();
}
