import { delimiter, dirname } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { shellQuote } from "../../server/cli/io/shell-quote.ts";
import { ClientFiles } from "./client-files.ts";
import { DemoError } from "./demo-error.ts";
import { BACKUP, CLUSTER, EXAMPLES, USER, USER_NAME } from "./manifests.ts";
import { demoNamespace, requireOwnNamespaces } from "./namespaces.ts";
import { narrator } from "./narrator.ts";
import { PortForward } from "./port-forward.ts";
import { KVORUM, runCommand, type CommandOptions } from "./shell.ts";
import {
  prepareTarget,
  programsForContext,
  removeThrowawayCluster,
  splitImage,
  type Target,
  type TargetOptions,
} from "./target.ts";
import { waitForObject } from "./wait-for-object.ts";

const OPERATOR_NAMESPACE = "kvorum-system";
const RELEASE = "kvorum";
const KEY_COUNT = 3;
const TIMEOUT_FLAG = "--timeout=5m";
/** How long the demo waits for an audit line to pass from the member through the container runtime to the pod's log. */
const AUDIT_DELAY_MS = 2000;
const DETAIL = { show: "detail" } as const;

export interface DemoOptions extends TargetOptions {
  readonly namespace: string;
}

/** Runs the whole demo. The objects that it creates remain until `tearDown`. */
export async function runDemo(options: DemoOptions): Promise<void> {
  if (options.context !== undefined)
    await requireOwnNamespaces(programsForContext(options.context).kubectl, demoNamespaces(options));
  if (!narrator.isVerbose)
    narrator.line("These are the main commands and their main output. --verbose shows all of it.");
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
  narrator.heading("Done");
  narrator.line(`Look around:      ${kubectlCommand.map(shellQuote).join(" ")} get kvorum,pods`);
  narrator.line(
    `Remove the demo:  ${[KVORUM.displayName, "demo", "--down", ...teardownFlags.map(shellQuote)].join(" ")}`,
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
    (await runCommand(kubectl, [...args, "--output=name"], { show: "never" })).trim();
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
    narrator.heading("Install the operator with Helm");
    const input = [OPERATOR_NAMESPACE, this.#namespace].map(demoNamespace).join("---\n");
    await runCommand(this.#target.kubectl, ["apply", "-f", "-"], { input, ...DETAIL });
    const { helm, image, imageId, pullPolicy } = this.#target;
    const { repository, tag } = splitImage(image);
    const args = ["upgrade", "--install", RELEASE, "charts/kvorum", `--namespace=${OPERATOR_NAMESPACE}`, "--wait"];
    const detailArgs = [
      `--set=watchNamespaces[0]=${this.#namespace}`,
      `--set=image.repository=${repository},image.tag=${tag},image.pullPolicy=${pullPolicy}`,
      ...(imageId === undefined ? [] : [`--set-string=podAnnotations.image-built=${imageId}`]),
      TIMEOUT_FLAG,
    ];
    await runCommand(helm, args, { detailArgs, show: /^STATUS:/ });
  }

  async createCluster(): Promise<void> {
    narrator.heading(`Create a cluster of three members in the namespace ${this.#namespace}`);
    await this.#kubectl(["apply", "-f", "-"], { input: CLUSTER });
    await this.#wait("condition=Available", "etcdcluster/example");
    await this.#waitForVoters("example", 3);
    await this.#kubectl(["get", "etcdcluster,pods,pvc"], DETAIL);
  }

  async write(): Promise<void> {
    narrator.heading("Write some keys, through a port-forward and with a client certificate");
    await this.#kubectl(["apply", "-f", "-"], { input: USER, ...DETAIL });
    await this.#wait("condition=Ready", `etcduser/${USER_NAME}`, DETAIL);
    await this.#withClient({ cluster: "example", secret: USER_NAME }, async (kvorum) => {
      for (let n = 1; n <= KEY_COUNT; n++) await kvorum(["put", `demo/${String(n)}`, `value ${String(n)}`]);
      await kvorum(["get", "--prefix", "demo/"], DETAIL);
    });
  }

  async undo(): Promise<void> {
    narrator.heading("Delete the keys by mistake, see who did it, and bring them back");
    await this.#withClient({ cluster: "example", secret: USER_NAME }, async (kvorum) => {
      await kvorum(["del", "--prefix", "demo/"]);
      await sleep(AUDIT_DELAY_MS);
      const audit = await this.#plugin(["audit", "example", "--prefix=demo/"], { show: /^TIME | DeleteRange / });
      const revision = / --to (\d+)$/m.exec(audit)?.[1];
      if (revision === undefined) throw new DemoError(`the audit log does not show the deletion:\n${audit}`);
      const undo = ["undo", "example", "--prefix=demo/", `--to=${revision}`, `--secret=${USER_NAME}`, "--apply"];
      await this.#plugin(undo, { show: /^Wrote / });
      await kvorum(["get", "--prefix", "demo/"], DETAIL);
    });
  }

  async scale(): Promise<void> {
    narrator.heading("Scale to five members and back, one member at a time");
    await this.#kubectl(["scale", "etcdcluster", "example", "--replicas=5"]);
    await this.#waitForVoters("example", 5);
    await this.#kubectl(["get", "etcdcluster", "example"]);
    await this.#kubectl(["scale", "etcdcluster", "example", "--replicas=3"]);
    await this.#waitForVoters("example", 3);
    await this.#kubectl(["events", "--for=etcdcluster/example"], DETAIL);
  }

  async deletePod(): Promise<void> {
    narrator.heading("Delete a pod: the member restarts with its data");
    await this.#kubectl(["delete", "pod", "example-0"]);
    await waitForObject(this.#target.kubectl, this.#namespace, "pod/example-0");
    await this.#wait("condition=Ready", "pod/example-0");
    await this.#wait("condition=Available", "etcdcluster/example", DETAIL);
  }

  async backUp(): Promise<void> {
    narrator.heading("Back up to a volume");
    await this.#kubectl(["apply", "-f", `${EXAMPLES}/backup-store-volume.yaml`], DETAIL);
    await this.#kubectl(["apply", "-f", "-"], { input: BACKUP });
    await this.#wait("condition=Verified", "etcdbackup/before-upgrade");
    await this.#kubectl(["get", "etcdbackup", "before-upgrade", "-o", "yaml"], DETAIL);
  }

  async restore(): Promise<void> {
    narrator.heading("Restore the backup into a second cluster, and compare the two");
    await this.#kubectl(["apply", "-f", `${EXAMPLES}/restore.yaml`]);
    await this.#wait("condition=Complete", "etcdrestore/copy-of-example");
    await this.#waitForVoters("copy", 3);
    const keys: string[] = [];
    for (const cluster of ["example", "copy"]) {
      await this.#withClient({ cluster, secret: `${cluster}-kvorum-operator` }, async (kvorum) => {
        keys.push(await kvorum(["get", "--prefix", "demo/"], DETAIL));
      });
    }
    if (keys[0] !== keys[1] || !keys[0]?.includes(`value ${String(KEY_COUNT)}`))
      throw new DemoError(`the restored cluster's data differs from the original's:\n${keys.join("---\n")}`);
    narrator.line(`${String(KEY_COUNT)} of ${String(KEY_COUNT)} keys are equal`);
  }

  async status(): Promise<void> {
    narrator.heading("Look at the cluster with the kubectl plugin");
    await this.#plugin(["status", "example"]);
  }

  async #plugin(command: readonly string[], options: CommandOptions = {}): Promise<string> {
    const { kubectl } = this.#target;
    // kubectl finds a plugin on the PATH, and accepts no flags before the plugin's name.
    const PATH = [dirname(KVORUM.path), dirname(kubectl.path), process.env["PATH"] ?? ""].join(delimiter);
    const detailArgs = [`--namespace=${this.#namespace}`, ...(kubectl.args ?? [])];
    return runCommand({ ...kubectl, args: [] }, ["kvorum", ...command], { ...options, detailArgs, env: { PATH } });
  }

  /** Waits until the cluster has `count` voters, all of them are ready, and there are no extra pods. */
  async #waitForVoters(cluster: string, count: number): Promise<void> {
    for (const field of ["voters", "readyReplicas", "replicas"])
      await this.#wait(`jsonpath={.status.${field}}=${String(count)}`, `etcdcluster/${cluster}`, DETAIL);
  }

  async #wait(state: string, object: string, options: CommandOptions = {}): Promise<void> {
    await this.#kubectl(["wait", `--for=${state}`, object, TIMEOUT_FLAG], options);
  }

  async #kubectl(args: readonly string[], options: CommandOptions = {}): Promise<void> {
    await runCommand(this.#target.kubectl, args, { ...options, detailArgs: [`--namespace=${this.#namespace}`] });
  }

  async #withClient(
    { cluster, secret = `${cluster}-connection` }: { readonly cluster: string; readonly secret?: string },
    work: (kvorum: (args: readonly string[], options?: CommandOptions) => Promise<string>) => Promise<void>,
  ): Promise<void> {
    const files = await ClientFiles.fetch(this.#target.kubectl, this.#namespace, secret);
    try {
      const forward = await PortForward.start(this.#target.kubectl, this.#namespace, `${cluster}-client`);
      const env = { ETCDCTL_ENDPOINTS: forward.endpoint, ...files.env };
      narrator.detail("$ export ETCDCTL_CACERT=ca.crt ETCDCTL_CERT=tls.crt ETCDCTL_KEY=tls.key");
      narrator.detail(`$ export ETCDCTL_ENDPOINTS=${forward.endpoint}`);
      const program = { ...KVORUM, displayName: "kvorum" };
      await work((args, options) => runCommand(program, args, { ...options, env })).finally(() => forward.stop());
    } finally {
      files.remove();
    }
  }
}
