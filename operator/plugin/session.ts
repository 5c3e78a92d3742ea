import { existsSync, statSync } from "node:fs";
import { OPERATOR_VERSION } from "../config/version.ts";
import type { CallLimits } from "../kube/api-call.ts";
import { systemClock } from "../kube/clock.ts";
import type { Connection } from "../kube/connection.ts";
import { podKind } from "../kube/kinds.ts";
import { KubeClient } from "../kube/kube-client.ts";
import { isFault } from "../kube/kube-error.ts";
import type { KubeObject } from "../kube/kube-object.ts";
import { clusterKind } from "../kube/kvorum-kinds.ts";
import type { ObjectKey } from "../kube/object-key.ts";
import type { ResourceKind } from "../kube/resource-kind.ts";
import type { EtcdCluster } from "../types/cluster/etcd-cluster.ts";
import { memberSelector, formatLabelSelector } from "../types/names.ts";
import { kubectlContext } from "./kubectl/kubectl-context.ts";
import { kubectlFlags, type ConnectionFlags } from "./kubectl/kubectl-flags.ts";
import { KubectlProxy } from "./kubectl/kubectl-proxy.ts";
import { PluginError } from "./plugin-error.ts";

const PLUGIN_NAME = "kubectl-kvorum";
/**
 * The owner of the fields that the plugin patches. Flux takes over the fields of any manager whose name begins with
 * `kubectl`, and removes those that its manifest lacks. A new object belongs to `PLUGIN_NAME`, so Flux can take it over.
 */
const FIELD_MANAGER = "kvorum-plugin";

/** The plugin's standard streams. Results go to `stdout`. Progress, prompts and errors go to `stderr`. */
export interface Streams {
  readonly stdin: NodeJS.ReadableStream;
  readonly stdout: NodeJS.WritableStream;
  readonly stderr: NodeJS.WritableStream;
}

/** Opens a session with the command line's flags, or with another context and namespace. */
export type OpenSession = (overrides?: Pick<ConnectionFlags, "context" | "namespace">) => Promise<Session>;
export type MemberPod = NonNullable<(typeof podKind)["objects"]>;

/** The context of one run of the plugin: the API server, the namespace and the terminal. */
export class Session {
  readonly connection: Connection;
  readonly client: KubeClient;
  readonly namespace: string;
  /** The name of the kubeconfig context, if it is known. */
  readonly context: string | undefined;
  readonly streams: Streams;
  /** The flags that make kubectl use the same API server. */
  readonly kubectlFlags: readonly string[];

  private constructor(connection: Connection, flags: ConnectionFlags, streams: Streams, context: string | undefined) {
    this.connection = connection;
    this.context = context;
    this.client = new KubeClient({
      connection,
      clock: systemClock,
      random: Math.random,
      userAgent: `${PLUGIN_NAME}/${OPERATOR_VERSION}`,
      fieldManager: FIELD_MANAGER,
    });
    this.namespace = flags.namespace || connection.namespace || "default";
    this.streams = streams;
    this.kubectlFlags = kubectlFlags(flags);
  }

  /**
   * Opens a session, which normally connects through kubectl. The plugin reads the kubeconfig itself in three cases:
   * - kubectl is not on the PATH.
   * - The platform is Windows, where Node has no Unix sockets.
   * - The kubeconfig is a pipe, which can be read only once.
   */
  static async open(flags: ConnectionFlags, streams: Streams): Promise<Session> {
    const context = process.platform === "win32" || isPipe(flags.kubeconfig) ? undefined : await kubectlContext(flags);
    const connection = await (context
      ? KubectlProxy.start(kubectlFlags(flags), context, streams.stderr)
      : connectWithoutKubectl(flags));
    return new Session(connection, flags, streams, context?.name ?? flags.context);
  }

  /** Whether another kubectl process may need input from the user to log in. */
  get isLoginInteractive(): boolean {
    return this.connection instanceof KubectlProxy && this.connection.isLoginInteractive;
  }

  key(name: string): ObjectKey {
    return { namespace: this.namespace, name };
  }

  async list<T extends KubeObject>(
    kind: ResourceKind<T>,
    labels?: Record<string, string>,
    limits?: CallLimits,
  ): Promise<readonly T[]> {
    const selection = { namespace: this.namespace, ...(labels && { labelSelector: formatLabelSelector(labels) }) };
    return (await this.client.list(kind, selection, limits)).items;
  }

  /** Returns the EtcdCluster with this name. If there is none, throws an error that lists the existing ones. */
  async cluster(name: string): Promise<EtcdCluster> {
    const cluster = await this.client.find(clusterKind, this.key(name));
    if (cluster) return cluster;
    const others = await this.list(clusterKind).catch((error: unknown) => {
      if (!isFault(error, "NotFound")) throw error;
      throw new PluginError("this Kubernetes does not know EtcdClusters: check --context, or install the operator");
    });
    const advice =
      others.length === 0
        ? "choose another namespace with --namespace"
        : `it has ${others.map(({ metadata }) => metadata.name).join(", ")}`;
    throw new PluginError(`there is no EtcdCluster ${name} in the namespace ${this.namespace}: ${advice}`);
  }

  pods(cluster: string, limits?: CallLimits): Promise<readonly MemberPod[]> {
    return this.list(podKind, memberSelector(cluster), limits);
  }

  /** Prints a line of progress or a warning. */
  printNote(text: string): void {
    this.streams.stderr.write(`${text}\n`);
  }

  close(): void {
    this.client.close();
    if (this.connection instanceof KubectlProxy) this.connection.close();
  }
}

function isPipe(path: string | undefined): boolean {
  const stats = path && existsSync(path) ? statSync(path) : undefined;
  return stats !== undefined && (stats.isFIFO() || stats.isSocket());
}

async function connectWithoutKubectl({ kubeconfig, context, as, asGroup }: ConnectionFlags): Promise<Connection> {
  if (as || asGroup) throw new PluginError("--as and --as-group need kubectl on the PATH, and a kubeconfig in a file");
  // Import the kubeconfig library on demand, because it takes a second to load.
  const { kubeconfigConnection } = await import("../kube/kubeconfig-connection.ts");
  return kubeconfigConnection({ ...(kubeconfig && { file: kubeconfig }), ...(context && { context }) });
}
