import { join } from "node:path";
import { parse, parseAllDocuments } from "yaml";
import { readChartExample } from "#/tools/demo/manifests.ts";
import { etcdctlBinary, NEWER_ETCD } from "#/tools/programs/etcd-binaries.ts";
import { goBinary } from "#/tools/programs/go-binaries.ts";
import { loadProgram } from "#/tools/kubernetes/cluster.ts";
import { repositoryRoot } from "#/tools/repository-root.ts";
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
    await checkGatewaySidecar(test, etcdctlImage);

    cluster.observer.useTls(await test.certificate("x-kvorum-operator", "x-client"));
    const permissions = [{ access: "ReadWrite", prefix: "shop/" }];
    await test.applyKvorum("EtcdUser", "shop", { clusterRef: { name: "x" }, permissions });
    await cluster.patch({ auth: { enabled: true } });
    await cluster.waitFor("authentication is on", ({ status }) => status?.auth?.enabled === true);
    await test.kubectl("wait", "--for=condition=Ready", "etcduser/shop", "--timeout=60s");
    await checkWithSecret("shop");
  },
};

/** Only the API server needs the service account key. */
const isUsed = ({ name }: { readonly name: string }): boolean => name !== "keys";

/** Runs the pod from `client-kube-apiserver.yaml`, with etcdctl and the API server's etcd flags beside the gateway. */
async function checkGatewaySidecar(test: TestCase, etcdctlImage: string): Promise<void> {
  const pod = parse(readChartExample("client-kube-apiserver.yaml").replaceAll("secure-connection", "x-connection"));
  const {
    initContainers: [gateway],
    containers: [server],
    volumes,
  } = pod.spec;
  const flags = { servers: "endpoints", cafile: "cacert", certfile: "cert", keyfile: "key" };
  const args = server.command.flatMap((arg: string) => {
    const [, name, value] = /^--etcd-(\w+)=(.*)/.exec(arg) ?? [];
    return name ? [`--${flags[name]}=${value}`] : [];
  });
  const etcdctl = {
    name: "etcdctl",
    image: etcdctlImage,
    imagePullPolicy: "Never",
    args: [...args, "--dial-timeout=30s", "--command-timeout=30s", "put", "through", "the gateway"],
    securityContext: RESTRICTED_SECURITY_CONTEXT,
    volumeMounts: server.volumeMounts.filter(isUsed),
  };
  const initContainers = [{ ...gateway, image: test.image, imagePullPolicy: "Never" }];
  await test.apply({
    ...pod,
    spec: { restartPolicy: "Never", initContainers, containers: [etcdctl], volumes: volumes.filter(isUsed) },
  });
  await test.kubectl("wait", "--for=jsonpath={.status.phase}=Succeeded", "pod/control-plane", "--timeout=90s");
  const log = await test.kubectl("logs", "control-plane", "--container=gateway");
  const names = log.split("\n").filter((line) => line.includes("resolved endpoint host")).length;
  test.check(names === 3, `etcdctl writes through the example's gateway, which has resolved ${names} members`);
}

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
