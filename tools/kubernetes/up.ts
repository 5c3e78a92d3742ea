import { Resolver } from "node:dns/promises";
import { mkdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { releasedEtcdBinaries } from "../programs/etcd-binaries.ts";
import { binFolder } from "../programs/go-binaries.ts";
import { clusterBinaries } from "./binaries.ts";
import { makeCertificates } from "./certificates.ts";
import { clusterObjects } from "./cluster-objects.ts";
import { importImages, waitForContainerd } from "./containerd-images.ts";
import { apiServer, controllerManager, scheduler, storeProgram, type Store } from "./control-plane.ts";
import { removeCluster } from "./down.ts";
import { saveKernelSettings } from "./kernel-settings.ts";
import { kubectl, kubectlWithInput } from "./kubectl.ts";
import { startFirstMachine } from "./machine.ts";
import { configureNode, containerd, kubelet, kubeProxy } from "./node.ts";
import { withFileLock } from "./file-lock.ts";
import { PAUSE_COMMAND, requirePackages } from "./packages.ts";
import { addresses, firstNode, kubeconfigPath, nodeName, stateFolder, volumesFolder } from "./layout.ts";
import { podCgroupsHaveProcesses } from "./pod-cgroups.ts";
import { COREDNS_IMAGE, PAUSE_IMAGE, programImage } from "./program-image.ts";
import { isRunning, logFile, startProgram } from "./program.ts";
import { provisioner, PROVISIONER_READY } from "./provisioner-program.ts";
import { requireRootOnLinux } from "./require-root.ts";
import { recordStore, runningStore } from "./running-store.ts";
import { CONTROL_PLANE_TAINT } from "./workers.ts";
import { pollUntil } from "./poll-until.ts";

/** Options for starting a cluster. */
export interface UpOptions {
  /**
   * The server that stores the API server's data. If unset, a new cluster uses etcd 3.6, and a running cluster is
   * reused whichever server it has.
   */
  readonly store?: Store;
  readonly log?: (line: string) => void;
}

const API_TIMEOUT_MS = 300_000;
const READY_TIMEOUT_MS = 300_000;
const HEALTH_CHECK_TIMEOUT_MS = 30_000;

/**
 * Starts the cluster, and waits until the node, DNS and the volume provisioner are ready. A healthy running cluster is
 * left unchanged. The remains of a broken one are removed first.
 */
export async function up(options: UpOptions = {}): Promise<void> {
  requireRootOnLinux();
  await withFileLock("kubernetes", async () => {
    requirePackages();
    clusterBinaries();
    if (options.store !== "kvorum") releasedEtcdBinaries();
    await makeCluster(options);
  });
}

async function makeCluster({ store, log = console.log }: UpOptions): Promise<void> {
  const runningStoreName = runningStore();
  if (runningStoreName !== undefined && (await isHealthy())) {
    if (store !== undefined && runningStoreName !== store)
      throw new Error(`a throwaway cluster with the store ${runningStoreName} is already running: remove it first`);
    log(`the cluster is already running; kubeconfig: ${kubeconfigPath}`);
    return;
  }
  await removeCluster({ log });
  if (podCgroupsHaveProcesses())
    throw new Error("another kubelet is running on this machine: use its cluster with --context, or stop it");
  const startMs = performance.now();
  const logStep = (message: string): void => {
    log(`${((performance.now() - startMs) / 1000).toFixed(1).padStart(6)} s  ${message}`);
  };
  try {
    await start(store ?? "etcd", logStep);
  } catch (error) {
    throw new Error(`the cluster did not come up; its logs are in ${join(stateFolder, "log")}`, { cause: error });
  }
  log(`the cluster is up; kubeconfig: ${kubeconfigPath}`);
}

async function start(store: Store, logStep: (message: string) => void): Promise<void> {
  mkdirSync(volumesFolder, { recursive: true });
  makeCertificates();
  configureNode(firstNode);
  saveKernelSettings();
  await startFirstMachine();
  recordStore(store);
  logStep("the process, mount and network namespaces are ready");
  for (const program of [storeProgram(store), containerd(firstNode), apiServer]) startProgram(program);
  await Promise.all([loadProgramImages(logStep), waitForApiServer(logStep)]);
  for (const program of [controllerManager, scheduler, kubelet(firstNode), kubeProxy(firstNode), provisioner])
    startProgram(program);
  const objects = { apiVersion: "v1", kind: "List", items: clusterObjects() };
  await kubectlWithInput(JSON.stringify(objects), "apply", "--server-side", "-f", "-");
  await Promise.all([waitForNode(logStep), waitForDns(logStep), waitForProvisioner(logStep)]);
}

async function loadProgramImages(logStep: (message: string) => void): Promise<void> {
  await waitForContainerd(firstNode);
  await importImages(programImage(PAUSE_COMMAND[0], PAUSE_IMAGE, PAUSE_COMMAND.slice(1)));
  await importImages(programImage(join(binFolder(), "coredns"), COREDNS_IMAGE));
  logStep("containerd is running, with the pause and DNS images");
}

async function waitForApiServer(logStep: (message: string) => void): Promise<void> {
  await pollUntil("the API server is ready", API_TIMEOUT_MS, async () => {
    if (!isRunning(apiServer.name)) throw new Error(`${apiServer.name} exited: see ${logFile(apiServer.name)}`);
    return kubectl("get", "--raw", "/readyz");
  });
  logStep("the API server is ready");
}

async function waitForNode(logStep: (message: string) => void): Promise<void> {
  await pollUntil("the node is Ready", READY_TIMEOUT_MS, async () => (await isNodeReady()) || undefined);
  logStep("the node is Ready");
}

async function waitForDns(logStep: (message: string) => void): Promise<void> {
  const resolver = new Resolver({ timeout: 500, tries: 1 });
  resolver.setServers([addresses.dnsService]);
  await pollUntil("cluster DNS is ready", READY_TIMEOUT_MS, () =>
    resolver.resolve4("kubernetes.default.svc.cluster.local"),
  );
  logStep("cluster DNS is ready");
}

async function waitForProvisioner(logStep: (message: string) => void): Promise<void> {
  await pollUntil("the provisioner watches", READY_TIMEOUT_MS, () =>
    readFileSync(logFile(provisioner.name), "utf8").includes(PROVISIONER_READY) ? true : undefined,
  );
  // The namespace admits no pod until its default service account exists.
  await pollUntil("the default service account exists", READY_TIMEOUT_MS, () =>
    kubectl("get", "serviceaccount", "default", "--namespace=default", "--output=name"),
  );
  logStep("the volume provisioner is ready");
}

/**
 * Checks whether a running cluster is healthy. It polls until a timeout, because a healthy cluster may respond slowly
 * while it is in use and the host is busy.
 */
async function isHealthy(): Promise<boolean> {
  return pollUntil("the node is Ready", HEALTH_CHECK_TIMEOUT_MS, async () => (await isNodeReady()) || undefined).catch(
    () => false,
  );
}

/** Checks whether the node is Ready, and has no taint but the one that it gets beside workers. */
async function isNodeReady(): Promise<boolean> {
  const path = '{.spec.taints[*].key} {.status.conditions[?(@.type=="Ready")].status}';
  return kubectl("get", "node", nodeName, `--output=jsonpath=${path}`, "--request-timeout=5s").then(
    (output) => output.replace(CONTROL_PLANE_TAINT, "").trim() === "True",
    () => false,
  );
}
