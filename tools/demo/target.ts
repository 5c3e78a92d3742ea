import { existsSync, rmSync } from "node:fs";
import { homedir } from "node:os";
import { delimiter, join } from "node:path";
import { createInterface } from "node:readline/promises";
import { shellQuote } from "../../server/cli/io/shell-quote.ts";
import { kubernetesBinary, preferPrebuiltKubernetes } from "../kubernetes/binaries.ts";
import { requirePackages } from "../kubernetes/packages.ts";
import { describeOldProgram, type OldestVersion } from "../programs/old-program.ts";
import { chooseHost, parseHost, type Host } from "./choose-host.ts";
import { DemoError } from "./demo-error.ts";
import { imageContextFolder, writeImageContext } from "./image-context.ts";
import { kindDown, kindKubeconfig, findKindProblem, kindUp } from "./kind-cluster.ts";
import { narrator } from "./narrator.ts";
import { runCommand, type Program } from "./shell.ts";

/** The Kubernetes cluster that the demo runs on, with the tools and the image to use. */
export interface Target {
  readonly kubectl: Program;
  readonly helm: Program;
  /** The repository and tag of the image that the operator and the members run. */
  readonly image: string;
  /** The ID of a locally built image. The tag alone does not identify it, because every build reuses the same tag. */
  readonly imageId?: string;
  /** "Never" if the image has been loaded onto the node. */
  readonly pullPolicy: "IfNotPresent" | "Never";
}

export interface TargetOptions {
  readonly context?: string | undefined;
  readonly image?: string | undefined;
  readonly on?: string | undefined;
}

const DEV_IMAGE = "localhost/kvorum:dev";

/** The programs that the demo takes from the PATH, unless Kubernetes runs directly on this machine. */
const OLDEST_CLIENTS: readonly OldestVersion[] = [
  { command: ["kubectl", "version", "--client"], version: "1.26", feature: "kubectl events" },
  { command: ["helm", "version", "--short"], version: "3.13", feature: "helm uninstall --ignore-not-found" },
];

const isRootOnLinux = process.platform === "linux" && process.getuid?.() === 0;

/** Splits an image's name into the two values that the chart takes. */
export function splitImage(image: string): { readonly repository: string; readonly tag: string } {
  const colon = image.lastIndexOf(":");
  // A colon before the last slash belongs to the registry's port.
  if (colon <= image.lastIndexOf("/")) return { repository: image, tag: "latest" };
  return { repository: image.slice(0, colon), tag: image.slice(colon + 1) };
}

/** Prepares the user's own Kubernetes cluster, or starts a throwaway one. */
export async function prepareTarget({ context, image, on }: TargetOptions): Promise<Target> {
  if (context !== undefined) {
    requireRecentClients();
    return contextTarget(context, image);
  }
  const isTerminal = process.stdin.isTTY && process.stdout.isTTY;
  const choice = chooseHost({ requested: on, kindUnavailableReason: findKindProblem(), isRootOnLinux, isTerminal });
  const host = choice === "ask" ? await promptForHost() : choice;
  return host === "kind" ? startKindTarget(image) : startMachineTarget(image);
}

/**
 * Removes the throwaway Kubernetes, whether it runs in kind or directly on this machine. If `--on` is set, only that
 * cluster is removed.
 */
export async function removeThrowawayCluster({ on }: TargetOptions): Promise<void> {
  const host = parseHost(on);
  rmSync(imageContextFolder, { recursive: true, force: true });
  const wasInKind = host !== "machine" && (await kindDown());
  if (host === "machine" || (host === undefined && isRootOnLinux)) {
    const { down } = await import("../kubernetes/cluster.ts");
    await down({ log: console.log });
  } else if (!wasInKind)
    narrator.line("The demo has no kind cluster. If it runs directly on this machine, repeat this command as root.");
}

function requireRecentClients(): void {
  const problems = OLDEST_CLIENTS.flatMap((oldest) => describeOldProgram(oldest) ?? []);
  if (problems.length > 0) throw new DemoError(`${problems.join("; ")}: put a newer one first on the PATH`);
}

async function promptForHost(): Promise<Host> {
  const terminal = createInterface({ input: process.stdin, output: process.stdout });
  try {
    const reply = await terminal.question(
      "Run Kubernetes in Docker with kind? If not, it runs directly on this machine. [Y/n] ",
    );
    return /^\s*n/i.test(reply) ? "machine" : "kind";
  } catch (error) {
    throw new DemoError("nothing was started", { cause: error });
  } finally {
    terminal.close();
  }
}

async function startKindTarget(image: string | undefined): Promise<Target> {
  requireRecentClients();
  narrator.heading("Start a throwaway Kubernetes cluster with kind");
  narrator.line(
    `The demo adds the kind cluster kvorum-demo and the image ${DEV_IMAGE} to Docker. Your kubeconfig stays as it is.`,
  );
  const context = await kindUp();
  useKubeconfig(kindKubeconfig);
  return contextTarget(context, image);
}

function useKubeconfig(path: string): void {
  narrator.line(`$ export KUBECONFIG=${path.replace(homedir(), "~")}`);
  process.env["KUBECONFIG"] = path;
}

async function startMachineTarget(requestedImage: string | undefined): Promise<Target> {
  const { machineProblems } = await import("../kubernetes/check-machine.ts");
  const problems = machineProblems();
  if (problems.length > 0) {
    throw new DemoError(
      `Kubernetes cannot run directly on this machine:\n  ${problems.join("\n  ")}\n` +
        "Correct that, or use Docker with --on kind, or a Kubernetes of your own with --context NAME.",
    );
  }
  narrator.heading("Start a throwaway Kubernetes cluster on this machine, with Kvorum as its etcd");
  const { hostChanges } = await import("../kubernetes/host-changes.ts");
  narrator.line(hostChanges());
  // If apt has no lists yet, only the installation shows the versions. It therefore precedes the downloads.
  requirePackages();
  preferPrebuiltKubernetes();
  const { builtImageId, loadImage, runningStore, up } = await import("../kubernetes/cluster.ts");
  const store = runningStore() ?? "kvorum";
  await narrator.whileWaiting("starting Kubernetes", up({ store, log: (text) => narrator.detail(text) }));
  const programs = await programsForMachineCluster();
  if (requestedImage !== undefined) return { ...programs, image: requestedImage, pullPolicy: "IfNotPresent" };
  narrator.heading("Build the image from this package's files");
  const image = await narrator.whileWaiting(
    "building and loading the image",
    loadImage({ folder: writeImageContext() }),
  );
  return { ...programs, image, imageId: builtImageId(), pullPolicy: "Never" };
}

async function programsForMachineCluster(): Promise<Pick<Target, "kubectl" | "helm">> {
  const { helmPath, kubeconfigPath, kubectlPath } = await import("../kubernetes/cluster.ts");
  useKubeconfig(kubeconfigPath);
  return {
    kubectl: { displayName: "kubectl", path: kubectlPath },
    helm: { displayName: "helm", path: helmPath },
  };
}

async function contextTarget(context: string, image: string | undefined): Promise<Target> {
  const base = programsForContext(context);
  if (image !== undefined) return { ...base, image, pullPolicy: "IfNotPresent" };
  return { ...base, image: DEV_IMAGE, imageId: await buildAndLoadImage(context), pullPolicy: "Never" };
}

/** Returns kubectl and Helm, configured for one context. Programs on the PATH are preferred over those in the cache. */
export function programsForContext(context: string): Pick<Target, "kubectl" | "helm"> {
  if (findOnPath("kubectl") === undefined) preferPrebuiltKubernetes("kubectl");
  const kubectl = { displayName: "kubectl", path: findOnPath("kubectl") ?? kubernetesBinary("kubectl") };
  const helm = { displayName: "helm", path: findOnPath("helm") ?? kubernetesBinary("helm") };
  return {
    kubectl: { ...kubectl, args: [`--context=${context}`] },
    helm: { ...helm, args: [`--kube-context=${context}`] },
  };
}

/**
 * Builds the image with Docker, loads it into a kind or minikube cluster, and returns its ID. Throws for other
 * clusters, which must pull an image from a registry.
 */
async function buildAndLoadImage(context: string): Promise<string> {
  const folder = writeImageContext();
  const kind = /^kind-(.+)$/.exec(context)?.[1];
  if (kind === undefined && !context.startsWith("minikube")) {
    throw new DemoError(
      `the nodes of context ${context} cannot load a local image: push it to a registry that they can reach ` +
        `(docker build --tag REF ${shellQuote(folder)} && docker push REF) and name it with --image REF`,
    );
  }
  const docker = requireProgram("docker", "or name an image with --image REF");
  await runCommand(docker, ["build", "--tag", DEV_IMAGE, folder], { show: "command" });
  if (kind !== undefined)
    await runCommand(requireProgram("kind", ""), ["load", "docker-image", DEV_IMAGE, "--name", kind], {
      show: "command",
    });
  else await runCommand(requireProgram("minikube", ""), ["image", "load", DEV_IMAGE, "--profile", context]);
  return (await runCommand(docker, ["image", "inspect", "--format={{.Id}}", DEV_IMAGE], { show: "never" })).trim();
}

function requireProgram(name: string, advice: string): Program {
  const path = findOnPath(name);
  if (path === undefined) throw new DemoError(`${name} is not on the PATH${advice === "" ? "" : `: ${advice}`}`);
  return { displayName: name, path };
}

function findOnPath(name: string): string | undefined {
  const folders = (process.env["PATH"] ?? "").split(delimiter);
  return folders.map((folder) => join(folder, name)).find((path) => existsSync(path));
}
