import { delimiter, dirname } from "node:path";
import { shellQuote } from "../../server/cli/shell-word.ts";
import { ClientFiles } from "./client-files.ts";
import { DemoError } from "./demo-error.ts";
import { example } from "./manifests.ts";
import { demoNamespace, requireOwnNamespaces } from "./namespaces.ts";
import { PortForward } from "./port-forward.ts";
import { KVORUM, say, type } from "./shell.ts";
import { prepareTarget, programsOf, removeThrowaway, type Target, type TargetOptions } from "./target.ts";

const OPERATOR_NAMESPACE = "kvorum-system";
const RELEASE = "kvorum";
const KEYS = 5;
const WAIT = "--timeout=5m";

export interface DemoOptions extends TargetOptions {
  readonly namespace: string;
}

/** The whole demo; what it makes stays until `tearDown`. */
export async function runDemo(options: DemoOptions): Promise<void> {
  if (options.context !== undefined)
    await requireOwnNamespaces(programsOf(options.context).kubectl, namespacesOf(options));
  const target = await prepareTarget(options);
  const demo = new Demo(target, options.namespace);
  await demo.install();
  await demo.cluster();
  await demo.write();
  await demo.undo();
  await demo.scale();
  await demo.deletePod();
  await demo.backUp();
  await demo.restore();
  await demo.status();
  const own = options.context === undefined ? [] : [`--context=${options.context}`, `--namespace=${options.namespace}`];
  const kubeconfig = options.context === undefined ? [`--kubeconfig=${process.env["KUBECONFIG"] ?? ""}`] : [];
  const look = [target.kubectl.path, ...kubeconfig, ...(target.kubectl.args ?? []), `--namespace=${options.namespace}`];
  say("Done");
  console.log(`Look around:\n  ${look.map(shellQuote).join(" ")} get kvorum,pods`);
  console.log(`Remove the demo:\n  ${[KVORUM.shown, "demo", "--down", ...own.map(shellQuote)].join(" ")}`);
}

/** Removes all that the demo has made: clusters first, so that their operator still looks after them. */
export async function tearDown(options: DemoOptions): Promise<void> {
  if (options.context === undefined) {
    await removeThrowaway(options);
    return;
  }
  const { kubectl, helm } = programsOf(options.context);
  await requireOwnNamespaces(kubectl, namespacesOf(options));
  const ask = async (...args: readonly string[]) =>
    (await type(kubectl, [...args, "--output=name"], { isQuiet: true })).trim();
  if ((await ask("get", "crd", ...CRDS, "--ignore-not-found")) !== "") {
    await type(kubectl, ["delete", "kvorum", "--all", `--namespace=${options.namespace}`, WAIT]);
    const others = await ask("get", "kvorum", "--all-namespaces");
    if (others !== "")
      throw new DemoError(
        `the operator and its CRDs were not removed, because these objects in other namespaces need them:\n${others}`,
      );
  }
  await type(helm, ["uninstall", RELEASE, `--namespace=${OPERATOR_NAMESPACE}`, "--ignore-not-found", "--wait"]);
  await type(kubectl, ["delete", "namespace", OPERATOR_NAMESPACE, "--ignore-not-found", WAIT]);
  await type(kubectl, ["delete", "namespace", options.namespace, "--ignore-not-found", WAIT]);
  await type(kubectl, ["delete", "crd", ...CRDS, "--ignore-not-found", WAIT]);
}

function namespacesOf({ namespace }: DemoOptions): readonly string[] {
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
    say("Install the operator with Helm");
    const input = [OPERATOR_NAMESPACE, this.#namespace].map(demoNamespace).join("---\n");
    await type(this.#target.kubectl, ["apply", "-f", "-"], { input });
    const { image, imageId, pullPolicy } = this.#target;
    const colon = image.lastIndexOf(":");
    await type(this.#target.helm, [
      "upgrade",
      "--install",
      RELEASE,
      "charts/kvorum",
      `--namespace=${OPERATOR_NAMESPACE}`,
      `--set=watchNamespaces[0]=${this.#namespace}`,
      `--set=image.repository=${image.slice(0, colon)},image.tag=${image.slice(colon + 1)},image.pullPolicy=${pullPolicy}`,
      ...(imageId === undefined ? [] : [`--set-string=podAnnotations.image-built=${imageId}`]),
      "--wait",
      WAIT,
    ]);
  }

  async cluster(): Promise<void> {
    say("Create a cluster of three members");
    await this.#kubectl(["apply", "-f", "-"], this.#ofOurImage(example("cluster.yaml")));
    await this.#kubectl(["wait", "--for=condition=Available", "etcdcluster/example", WAIT]);
    await this.#voters("example", 3);
    await this.#kubectl(["get", "etcdcluster,pods,pvc"]);
  }

  async write(): Promise<void> {
    say("Write some keys");
    await this.#withClient("example", async (kvorum) => {
      for (let n = 1; n <= KEYS; n++) await kvorum(["put", `demo/${String(n)}`, `value ${String(n)}`]);
      await kvorum(["get", "--prefix", "demo/"]);
    });
  }

  async undo(): Promise<void> {
    say("Delete the keys by mistake, and bring them back");
    await this.#withClient("example", async (kvorum) => {
      const [headings = "", row = ""] = (await kvorum(["status"])).split("\n");
      const revision = Number.parseInt(row.slice(headings.indexOf("REVISION")), 10);
      await kvorum(["del", "--prefix", "demo/"]);
      await this.#plugin(["undo", "example", "--prefix=demo/", `--to=${String(revision)}`, "--apply"]);
      await kvorum(["get", "--prefix", "demo/"]);
    });
  }

  async scale(): Promise<void> {
    for (const replicas of [1, 3, 5, 3]) {
      say(`Scale to ${String(replicas)}, one member at a time`);
      await this.#kubectl(["scale", "etcdcluster", "example", `--replicas=${String(replicas)}`]);
      await this.#voters("example", replicas);
      await this.#kubectl(["get", "etcdcluster", "example"]);
    }
    await this.#kubectl(["events", "--for=etcdcluster/example"]);
  }

  async deletePod(): Promise<void> {
    say("Delete a pod: the member restarts with its data");
    await this.#kubectl(["delete", "pod", "example-0"]);
    await this.#kubectl(["wait", "--for=condition=Ready", "pod/example-0", WAIT]);
    await this.#kubectl(["wait", "--for=condition=Available", "etcdcluster/example", WAIT]);
  }

  async backUp(): Promise<void> {
    say("Back up to a volume");
    await this.#kubectl(["apply", "-f", "-"], example("backup-store-volume.yaml"));
    await this.#kubectl(["apply", "-f", "-"], example("backup.yaml").replace("name: s3", "name: volume"));
    await this.#kubectl(["wait", "--for=condition=Verified", "etcdbackup/before-upgrade", WAIT]);
    await this.#kubectl(["get", "etcdbackup", "before-upgrade", "-o", "yaml"]);
  }

  async restore(): Promise<void> {
    say("Restore the backup into a second cluster");
    await this.#kubectl(["apply", "-f", "-"], this.#ofOurImage(example("restore.yaml")));
    await this.#kubectl(["wait", "--for=condition=Complete", "etcdrestore/copy-of-example", WAIT]);
    await this.#voters("copy", 3);
    say("Compare the two clusters");
    const keys: string[] = [];
    for (const cluster of ["example", "copy"]) {
      await this.#withClient(cluster, async (kvorum) => {
        keys.push(await kvorum(["get", "--prefix", "demo/"]));
      });
    }
    if (keys[0] !== keys[1] || !keys[0]?.includes(`value ${String(KEYS)}`))
      throw new DemoError("the restored cluster's data differs from the original's");
    console.log(`${String(KEYS)} of ${String(KEYS)} keys are equal`);
  }

  async status(): Promise<void> {
    say("Look at the cluster with the kubectl plugin");
    await this.#plugin(["status", "example"]);
  }

  async #plugin(command: readonly string[]): Promise<void> {
    const { kubectl } = this.#target;
    // kubectl finds a plugin on the PATH, and takes no flag before the plugin's name.
    const PATH = [dirname(KVORUM.path), dirname(kubectl.path), process.env["PATH"] ?? ""].join(delimiter);
    const args = ["kvorum", ...command, `--namespace=${this.#namespace}`, ...(kubectl.args ?? [])];
    await type({ ...kubectl, args: [] }, args, { env: { PATH } });
  }

  /** All members vote, and no more pods than that are there. */
  async #voters(cluster: string, count: number): Promise<void> {
    await this.#kubectl(["wait", `--for=jsonpath={.status.voters}=${String(count)}`, `etcdcluster/${cluster}`, WAIT]);
    await this.#kubectl([
      "wait",
      `--for=jsonpath={.status.readyReplicas}=${String(count)}`,
      `etcdcluster/${cluster}`,
      WAIT,
    ]);
    await this.#kubectl(["wait", `--for=jsonpath={.status.replicas}=${String(count)}`, `etcdcluster/${cluster}`, WAIT]);
  }

  /** The examples run the operator's own image; on a node that must not pull, they have to say so. */
  #ofOurImage(yaml: string): string {
    if (this.#target.pullPolicy !== "Never") return yaml;
    return yaml.replaceAll(/^( *)replicas: /gm, "$1image:\n$1  pullPolicy: Never\n$1replicas: ");
  }

  async #kubectl(args: readonly string[], input?: string): Promise<void> {
    await type(this.#target.kubectl, [`--namespace=${this.#namespace}`, ...args], input === undefined ? {} : { input });
  }

  async #withClient(
    cluster: string,
    work: (kvorum: (args: readonly string[]) => Promise<string>) => Promise<void>,
  ): Promise<void> {
    const files = await ClientFiles.fetch(this.#target.kubectl, this.#namespace, cluster);
    const forward = await PortForward.start(this.#target.kubectl, this.#namespace, `${cluster}-client`);
    try {
      const env = { ETCDCTL_ENDPOINTS: forward.endpoint, ...files.env };
      console.log("$ export ETCDCTL_CACERT=ca.crt ETCDCTL_CERT=tls.crt ETCDCTL_KEY=tls.key");
      console.log(`$ export ETCDCTL_ENDPOINTS=${forward.endpoint}`);
      await work((args) => type({ ...KVORUM, shown: "kvorum" }, args, { env }));
    } finally {
      forward.stop();
      files.remove();
    }
  }
}
