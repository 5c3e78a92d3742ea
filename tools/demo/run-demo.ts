import { delimiter, dirname } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { shellQuote } from "../../server/cli/io/shell-quote.ts";
import { ClientFiles } from "./client-files.ts";
import { DemoError } from "./demo-error.ts";
import { readChartExample } from "./manifests.ts";
import { demoNamespace, requireOwnNamespaces } from "./namespaces.ts";
import { PortForward } from "./port-forward.ts";
import { KVORUM, printHeading, runCommand } from "./shell.ts";
import {
  prepareTarget,
  programsForContext,
  removeThrowawayCluster,
  type Target,
  type TargetOptions,
} from "./target.ts";

const OPERATOR_NAMESPACE = "kvorum-system";
const RELEASE = "kvorum";
const KEY_COUNT = 5;
const TIMEOUT_FLAG = "--timeout=5m";
/** Continues the `spec` of the example cluster. */
const AUDIT_RULES = `  audit:
    rules:
      - { prefix: demo/, operations: [Write] }
`;
/** The user who deletes the keys. The audit log shows the name in the user's certificate. */
const USER_NAME = "alice";
const USER = `apiVersion: kvorum.io/v1alpha1
kind: EtcdUser
metadata:
  name: ${USER_NAME}
spec:
  clusterRef: { name: example }
  permissions:
    - { access: ReadWrite, prefix: demo/ }
`;
/** How long the demo waits for an audit line to pass from the member through the container runtime to the pod's log. */
const AUDIT_DELAY_MS = 2000;

export interface DemoOptions extends TargetOptions {
  readonly namespace: string;
}

/** Runs the whole demo. The objects that it creates remain until `tearDown`. */
export async function runDemo(options: DemoOptions): Promise<void> {
  if (options.context !== undefined)
    await requireOwnNamespaces(programsForContext(options.context).kubectl, demoNamespaces(options));
  const target = await prepareTarget(options);
  const demo = new Demo(target, options.namespace);
  await demo.install();
  await demo.createCluster();
  await demo.write();
  await demo.undo();
  await demo.scale();
  await demo.deletePod();
  await demo.backUp();
  await demo.restore();
  await demo.status();
  const teardownFlags =
    options.context === undefined ? [] : [`--context=${options.context}`, `--namespace=${options.namespace}`];
  const kubeconfig = options.context === undefined ? [`--kubeconfig=${process.env["KUBECONFIG"] ?? ""}`] : [];
  const kubectlCommand = [
    target.kubectl.path,
    ...kubeconfig,
    ...(target.kubectl.args ?? []),
    `--namespace=${options.namespace}`,
  ];
  printHeading("Done");
  console.log(`Look around:\n  ${kubectlCommand.map(shellQuote).join(" ")} get kvorum,pods`);
  console.log(
    `Remove the demo:\n  ${[KVORUM.displayName, "demo", "--down", ...teardownFlags.map(shellQuote)].join(" ")}`,
  );
}

/**
 * Removes everything that the demo has created. The clusters are deleted first, while the operator is still running to
 * clean up after them.
 */
export async function tearDown(options: DemoOptions): Promise<void> {
  if (options.context === undefined) {
    await removeThrowawayCluster(options);
    return;
  }
  const { kubectl, helm } = programsForContext(options.context);
  await requireOwnNamespaces(kubectl, demoNamespaces(options));
  const listNames = async (...args: readonly string[]) =>
    (await runCommand(kubectl, [...args, "--output=name"], { isQuiet: true })).trim();
  if ((await listNames("get", "crd", ...CRDS, "--ignore-not-found")) !== "") {
    await runCommand(kubectl, ["delete", "kvorum", "--all", `--namespace=${options.namespace}`, TIMEOUT_FLAG]);
    const others = await listNames("get", "kvorum", "--all-namespaces");
    if (others !== "")
      throw new DemoError(
        `the operator and its CRDs were not removed, because these objects in other namespaces need them:\n${others}`,
      );
  }
  await runCommand(helm, ["uninstall", RELEASE, `--namespace=${OPERATOR_NAMESPACE}`, "--ignore-not-found", "--wait"]);
  await runCommand(kubectl, ["delete", "namespace", OPERATOR_NAMESPACE, "--ignore-not-found", TIMEOUT_FLAG]);
  await runCommand(kubectl, ["delete", "namespace", options.namespace, "--ignore-not-found", TIMEOUT_FLAG]);
  await runCommand(kubectl, ["delete", "crd", ...CRDS, "--ignore-not-found", TIMEOUT_FLAG]);
}

function demoNamespaces({ namespace }: DemoOptions): readonly string[] {
  return [OPERATOR_NAMESPACE, namespace];
}

const CRDS = [
  "etcdclusters",
  "etcdbackups",
  "etcdbackupschedules",
  "etcdbackupstores",
  "etcdrestores",
  "etcdusers",
].map((plural) => `${plural}.kvorum.io`);

class Demo {
  readonly #target: Target;
  readonly #namespace: string;

  constructor(target: Target, namespace: string) {
    this.#target = target;
    this.#namespace = namespace;
  }

  async install(): Promise<void> {
    printHeading("Install the operator with Helm");
    const input = [OPERATOR_NAMESPACE, this.#namespace].map(demoNamespace).join("---\n");
    await runCommand(this.#target.kubectl, ["apply", "-f", "-"], { input });
    const { image, imageId, pullPolicy } = this.#target;
    const colon = image.lastIndexOf(":");
    await runCommand(this.#target.helm, [
      "upgrade",
      "--install",
      RELEASE,
      "charts/kvorum",
      `--namespace=${OPERATOR_NAMESPACE}`,
      `--set=watchNamespaces[0]=${this.#namespace}`,
      `--set=image.repository=${image.slice(0, colon)},image.tag=${image.slice(colon + 1)},image.pullPolicy=${pullPolicy}`,
      ...(imageId === undefined ? [] : [`--set-string=podAnnotations.image-built=${imageId}`]),
      "--wait",
      TIMEOUT_FLAG,
    ]);
  }

  async createCluster(): Promise<void> {
    printHeading("Create a cluster of three members");
    await this.#kubectl(["apply", "-f", "-"], this.#withPullPolicy(readChartExample("cluster.yaml") + AUDIT_RULES));
    await this.#kubectl(["wait", "--for=condition=Available", "etcdcluster/example", TIMEOUT_FLAG]);
    await this.#waitForVoters("example", 3);
    await this.#kubectl(["get", "etcdcluster,pods,pvc"]);
  }

  async write(): Promise<void> {
    printHeading("Write some keys");
    await this.#withClient({ cluster: "example" }, async (kvorum) => {
      for (let n = 1; n <= KEY_COUNT; n++) await kvorum(["put", `demo/${String(n)}`, `value ${String(n)}`]);
      await kvorum(["get", "--prefix", "demo/"]);
    });
  }

  async undo(): Promise<void> {
    printHeading("Delete the keys by mistake, see who did it, and bring them back");
    await this.#kubectl(["apply", "-f", "-"], USER);
    await this.#kubectl(["wait", "--for=condition=Ready", `etcduser/${USER_NAME}`, TIMEOUT_FLAG]);
    await this.#withClient({ cluster: "example", secret: USER_NAME }, async (kvorum) => {
      await kvorum(["del", "--prefix", "demo/"]);
      await sleep(AUDIT_DELAY_MS);
      const revision = / --to (\d+)$/m.exec(await this.#plugin(["audit", "example", "--prefix=demo/"]))?.[1];
      if (revision === undefined) throw new DemoError("the audit log does not show the deletion");
      await this.#plugin(["undo", "example", "--prefix=demo/", `--to=${revision}`, "--apply"]);
      await kvorum(["get", "--prefix", "demo/"]);
    });
  }

  async scale(): Promise<void> {
    for (const replicas of [1, 3, 5, 3]) {
      printHeading(`Scale to ${String(replicas)}, one member at a time`);
      await this.#kubectl(["scale", "etcdcluster", "example", `--replicas=${String(replicas)}`]);
      await this.#waitForVoters("example", replicas);
      await this.#kubectl(["get", "etcdcluster", "example"]);
    }
    await this.#kubectl(["events", "--for=etcdcluster/example"]);
  }

  async deletePod(): Promise<void> {
    printHeading("Delete a pod: the member restarts with its data");
    await this.#kubectl(["delete", "pod", "example-0"]);
    await this.#kubectl(["wait", "--for=condition=Ready", "pod/example-0", TIMEOUT_FLAG]);
    await this.#kubectl(["wait", "--for=condition=Available", "etcdcluster/example", TIMEOUT_FLAG]);
  }

  async backUp(): Promise<void> {
    printHeading("Back up to a volume");
    await this.#kubectl(["apply", "-f", "-"], readChartExample("backup-store-volume.yaml"));
    await this.#kubectl(["apply", "-f", "-"], readChartExample("backup.yaml").replace("name: s3", "name: volume"));
    await this.#kubectl(["wait", "--for=condition=Verified", "etcdbackup/before-upgrade", TIMEOUT_FLAG]);
    await this.#kubectl(["get", "etcdbackup", "before-upgrade", "-o", "yaml"]);
  }

  async restore(): Promise<void> {
    printHeading("Restore the backup into a second cluster");
    await this.#kubectl(["apply", "-f", "-"], this.#withPullPolicy(readChartExample("restore.yaml")));
    await this.#kubectl(["wait", "--for=condition=Complete", "etcdrestore/copy-of-example", TIMEOUT_FLAG]);
    await this.#waitForVoters("copy", 3);
    printHeading("Compare the two clusters");
    const keys: string[] = [];
    for (const cluster of ["example", "copy"]) {
      await this.#withClient({ cluster }, async (kvorum) => {
        keys.push(await kvorum(["get", "--prefix", "demo/"]));
      });
    }
    if (keys[0] !== keys[1] || !keys[0]?.includes(`value ${String(KEY_COUNT)}`))
      throw new DemoError("the restored cluster's data differs from the original's");
    console.log(`${String(KEY_COUNT)} of ${String(KEY_COUNT)} keys are equal`);
  }

  async status(): Promise<void> {
    printHeading("Look at the cluster with the kubectl plugin");
    await this.#plugin(["status", "example"]);
  }

  async #plugin(command: readonly string[]): Promise<string> {
    const { kubectl } = this.#target;
    // kubectl finds a plugin on the PATH, and accepts no flags before the plugin's name.
    const PATH = [dirname(KVORUM.path), dirname(kubectl.path), process.env["PATH"] ?? ""].join(delimiter);
    const args = ["kvorum", ...command, `--namespace=${this.#namespace}`, ...(kubectl.args ?? [])];
    return runCommand({ ...kubectl, args: [] }, args, { env: { PATH } });
  }

  /** Waits until the cluster has `count` voters, all of them are ready, and there are no extra pods. */
  async #waitForVoters(cluster: string, count: number): Promise<void> {
    await this.#kubectl([
      "wait",
      `--for=jsonpath={.status.voters}=${String(count)}`,
      `etcdcluster/${cluster}`,
      TIMEOUT_FLAG,
    ]);
    await this.#kubectl([
      "wait",
      `--for=jsonpath={.status.readyReplicas}=${String(count)}`,
      `etcdcluster/${cluster}`,
      TIMEOUT_FLAG,
    ]);
    await this.#kubectl([
      "wait",
      `--for=jsonpath={.status.replicas}=${String(count)}`,
      `etcdcluster/${cluster}`,
      TIMEOUT_FLAG,
    ]);
  }

  /**
   * Adds `pullPolicy: Never` to an example if the node must not pull the image. The examples run the operator's own
   * image.
   */
  #withPullPolicy(yaml: string): string {
    if (this.#target.pullPolicy !== "Never") return yaml;
    return yaml.replaceAll(/^( *)replicas: /gm, "$1image:\n$1  pullPolicy: Never\n$1replicas: ");
  }

  async #kubectl(args: readonly string[], input?: string): Promise<void> {
    await runCommand(
      this.#target.kubectl,
      [`--namespace=${this.#namespace}`, ...args],
      input === undefined ? {} : { input },
    );
  }

  async #withClient(
    { cluster, secret = `${cluster}-connection` }: { readonly cluster: string; readonly secret?: string },
    work: (kvorum: (args: readonly string[]) => Promise<string>) => Promise<void>,
  ): Promise<void> {
    const files = await ClientFiles.fetch(this.#target.kubectl, this.#namespace, secret);
    const forward = await PortForward.start(this.#target.kubectl, this.#namespace, `${cluster}-client`);
    try {
      const env = { ETCDCTL_ENDPOINTS: forward.endpoint, ...files.env };
      console.log("$ export ETCDCTL_CACERT=ca.crt ETCDCTL_CERT=tls.crt ETCDCTL_KEY=tls.key");
      console.log(`$ export ETCDCTL_ENDPOINTS=${forward.endpoint}`);
      await work((args) => runCommand({ ...KVORUM, displayName: "kvorum" }, args, { env }));
    } finally {
      forward.stop();
      files.remove();
    }
  }
}
