import { execFile } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";
import type { FailpointName } from "#/operator/config/failpoints.ts";
import { helmPath, kubeconfigPath, kubectl } from "#/tools/kubernetes/cluster.ts";
import { repositoryRoot } from "#/tools/repository-root.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";
import type { List, Pod } from "./kube-objects.ts";
import type { KubeReader } from "./kube-reader.ts";

const execFileAsync = promisify(execFile);
const NAMESPACE = "kvorum-system";
const RELEASE = "kvorum";
const HELM_TIMEOUT_MS = 240_000;
/** 128 plus the signal number 9. */
const SIGKILL_EXIT_CODE = 137;
const KILL_TIMEOUT_MS = 180_000;

/** The operator under test, installed once from its Helm chart. */
export class OperatorDeployment {
  readonly #reader: KubeReader;
  /** Whether the installed chart is that of an earlier release, whose CRDs lack the newer fields. */
  isEarlierRelease = false;

  constructor(reader: KubeReader) {
    this.#reader = reader;
  }

  /**
   * Installs or upgrades the chart of the source tree at `root`. The pod annotation forces a restart even if the image
   * name is unchanged.
   */
  async install(image: string, root = repositoryRoot): Promise<void> {
    const colon = image.lastIndexOf(":");
    this.isEarlierRelease = root !== repositoryRoot;
    await upgradeChart(
      root,
      "--create-namespace",
      `--set=image.repository=${image.slice(0, colon)},image.tag=${image.slice(colon + 1)},image.pullPolicy=Never`,
      `--set-string=podAnnotations.installed-at=${new Date().toISOString()}`,
      // A scenario ends by deleting its namespace with everything in it, which the guard would refuse.
      "--set=certManager.enabled=true,watchAllNamespaces=true,guardNamespaces=false",
      "--set-json=extraEnv=[]",
    );
  }

  /** Replaces the operator's pod, so that the scheduler places it again. The old pod's node may be gone. */
  async reschedule(): Promise<void> {
    const selector = `--selector=app.kubernetes.io/instance=${RELEASE}`;
    await kubectl(`--namespace=${NAMESPACE}`, "delete", "pods", selector);
    await kubectl(`--namespace=${NAMESPACE}`, "rollout", "status", `deployment/${RELEASE}`);
  }

  /** Returns to the previous revision of the Helm release. */
  rollBack(): Promise<void> {
    return helm("rollback", RELEASE);
  }

  /**
   * Restarts the operator so that it kills itself whenever it reaches the failpoint. Pass undefined to clear the
   * failpoint.
   */
  async setFailpoint(failpoint: FailpointName | undefined): Promise<void> {
    const env = failpoint === undefined ? [] : [{ name: "KVORUM_FAILPOINTS", value: failpoint }];
    await this.#upgradeWithValues(`extraEnv=${JSON.stringify(env)}`);
  }

  /** Restarts the operator with permissions in only these namespaces, or in all namespaces if the list is undefined. */
  watchNamespaces(namespaces: readonly string[] | undefined, isGuarded = namespaces !== undefined): Promise<void> {
    const namespacesValue = namespaces ? `,watchNamespaces=${JSON.stringify(namespaces)}` : "";
    const guard = `guardNamespaces=${String(isGuarded)}`;
    return this.#upgradeWithValues(`watchAllNamespaces=${String(!namespaces)},${guard}${namespacesValue}`);
  }

  async #upgradeWithValues(values: string): Promise<void> {
    await upgradeChart(repositoryRoot, "--reuse-values", `--set-json=${values}`);
    await waitUntil("only one operator pod remains", async () => (await this.#pods()).length === 1 || undefined, {
      timeoutMs: HELM_TIMEOUT_MS,
      everyMs: 500,
    });
  }

  /** Waits until the operator has been killed by SIGKILL, and returns its container's restart count. */
  waitUntilKilled(): Promise<number> {
    return waitUntil(
      "the operator is killed at its failpoint",
      async () => {
        const containers = (await this.#pods()).flatMap(({ status }) => status?.containerStatuses ?? []);
        return containers.find(({ lastState }) => lastState?.terminated?.exitCode === SIGKILL_EXIT_CODE)?.restartCount;
      },
      { timeoutMs: KILL_TIMEOUT_MS, everyMs: 300 },
    );
  }

  /** Returns the API calls in a namespace that the operator logged as forbidden by its Role. */
  async forbiddenCalls(namespace: string): Promise<readonly string[]> {
    const log = (await this.logTail(-1)).replaceAll("\\", "");
    const calls = log.matchAll(
      new RegExp(`cannot \\w+ resource "[^"]+"(?= in API group "[^"]*" in the namespace "${namespace}")`, "g"),
    );
    return [...new Set(Array.from(calls, ([call]) => call))];
  }

  /** Returns the last lines of the operator's log, including those of the previous container if it has restarted. */
  async logTail(lines: number): Promise<string> {
    const args = [`--namespace=${NAMESPACE}`, "logs", `deployment/${RELEASE}`, `--tail=${String(lines)}`];
    const [previous, current] = await Promise.all([
      kubectl(...args, "--previous").catch(() => ""),
      kubectl(...args).catch(String),
    ]);
    return [previous, current].filter((text) => text !== "").join("--- restarted ---\n");
  }

  async #pods(): Promise<readonly Pod[]> {
    const selector = encodeURIComponent(`app.kubernetes.io/instance=${RELEASE}`);
    const { items } = await this.#reader.get<List<Pod>>(
      `/api/v1/namespaces/${NAMESPACE}/pods?labelSelector=${selector}`,
    );
    return items;
  }
}

/** Installs another operator, which runs in the one namespace that it watches. Returns a function that uninstalls it. */
export async function installOwnOperator(namespace: string, image: string): Promise<() => Promise<void>> {
  const run = async (...args: readonly string[]): Promise<void> => {
    const options = { env: { ...process.env, KUBECONFIG: kubeconfigPath }, timeout: HELM_TIMEOUT_MS };
    await execFileAsync(helmPath, [...args, `--namespace=${namespace}`, "--wait"], options);
  };
  const [repository, tag] = image.split(/:(?=[^:]+$)/);
  const values = `image.repository=${repository},image.tag=${tag},crds.install=false,guardNamespaces=false`;
  await run(
    "install",
    namespace,
    join(repositoryRoot, "charts/kvorum"),
    `--set=${values},watchNamespaces={${namespace}}`,
  );
  return () => run("uninstall", namespace);
}

function upgradeChart(root: string, ...args: readonly string[]): Promise<void> {
  return helm("upgrade", "--install", RELEASE, join(root, "charts/kvorum"), ...args);
}

async function helm(...args: readonly string[]): Promise<void> {
  const commonArgs = [`--namespace=${NAMESPACE}`, "--wait", "--timeout=3m"];
  const environment = { ...process.env, KUBECONFIG: kubeconfigPath };
  await execFileAsync(helmPath, [...args, ...commonArgs], { env: environment, timeout: HELM_TIMEOUT_MS });
}
