import { join } from "node:path";
import { repositoryRoot } from "#/tools/repository-root.ts";
import type { IdentityResponse } from "#/server/process/operator-endpoints/phase.ts";
import type { MemberStep } from "#/server/process/pod/member-run.ts";
import { ClusterMember } from "../members/cluster.ts";
import { freePorts } from "../network/free-ports.ts";
import { waitUntil } from "../time/wait-until.ts";
import { withNodeOptions } from "../processes/node-options.ts";

/** The settings that all pods of one EtcdCluster share. */
export interface PodCluster {
  readonly clusterUid: string;
  readonly publicKey: string;
  readonly folder: string;
  /** The command that starts `kvorum`. */
  readonly command: readonly string[];
  /** Further flags of `kvorum member` itself. */
  readonly podFlags?: readonly string[];
  /** Additional etcd flags. */
  readonly flags?: readonly string[];
}

type PodPorts = Readonly<Record<"client" | "peer" | "health", number>>;

const PEER_HOST_SUFFIX = "x-peers.pods.test";
const STEPS_MAIN = join(import.meta.dirname, "member-with-steps.ts");
const POD_NAMES = join(import.meta.dirname, "pod-names.ts");

/** Simulates a pod that runs `kvorum member`, as a process on loopback. Its folder represents the volume. */
export class Pod {
  readonly #cluster: PodCluster;
  readonly #ports: PodPorts;
  readonly name: string;
  readonly uid: string;
  readonly server: ClusterMember;

  private constructor(
    cluster: PodCluster,
    name: string,
    uid: string,
    ports: PodPorts,
    volume: string,
    killAt: MemberStep | undefined,
  ) {
    this.#cluster = cluster;
    this.#ports = ports;
    this.name = name;
    this.uid = uid;
    this.server = new ClusterMember({
      name,
      folder: volume,
      clientUrl: `http://127.0.0.1:${String(ports.client)}`,
      peerUrl: `http://${name}.${PEER_HOST_SUFFIX}:${String(ports.peer)}`,
      listenPeerUrl: `http://127.0.0.1:${String(ports.peer)}`,
      command: [
        "/usr/bin/env",
        `POD_NAME=${name}`,
        `POD_UID=${uid}`,
        ...withNodeOptions(`--import=${POD_NAMES}`),
        ...(killAt === undefined
          ? cluster.command
          : [`KILL_AT=${killAt}`, process.execPath, "--no-warnings", STEPS_MAIN]),
        "member",
        `--cluster-uid=${cluster.clusterUid}`,
        `--permit-public-key=${cluster.publicKey}`,
        `--peer-host-suffix=${PEER_HOST_SUFFIX}`,
        `--data-dir=${join(volume, "data")}`,
        `--client-port=${String(ports.client)}`,
        "--metrics-port=0",
        `--health-port=${String(ports.health)}`,
        `--peer-port=${String(ports.peer)}`,
        "--listen-host=127.0.0.1",
        ...(cluster.podFlags ?? []),
        "--",
        "--snapshot-count=1000",
        ...(cluster.flags ?? []),
      ],
    });
  }

  /** Creates a pod with its own volume. */
  static async create(cluster: PodCluster, name: string, uid: string): Promise<Pod> {
    const [client = 0, peer = 0, health = 0] = await freePorts(3);
    return new Pod(cluster, name, uid, { client, peer, health }, join(cluster.folder, name), undefined);
  }

  /**
   * Returns a replacement for this pod with the same volume and ports. The other settings stay the same unless they are
   * overridden.
   */
  recreated(
    overrides: {
      readonly uid?: string;
      readonly name?: string;
      readonly cluster?: PodCluster;
      readonly killAt?: MemberStep;
      readonly peerPort?: number;
    } = {},
  ): Pod {
    const { uid = this.uid, name = this.name, cluster = this.#cluster, peerPort = this.#ports.peer } = overrides;
    return new Pod(cluster, name, uid, { ...this.#ports, peer: peerPort }, this.server.folder, overrides.killAt);
  }

  /** Starts the process and waits until it responds. */
  async start(): Promise<this> {
    this.server.start();
    await waitUntil(`${this.name} responds`, () => this.identity().catch(() => undefined), { everyMs: 20 });
    return this;
  }

  async identity(): Promise<IdentityResponse> {
    const response = await fetch(`${this.server.listenPeerUrl}/kvorum/v1/identity`);
    return (await response.json()) as IdentityResponse;
  }

  /**
   * Sends a permit, which is the operator's signed permission for this pod to start a member. Returns the HTTP status
   * and the error message from the pod's response.
   */
  permit(body: string): ReturnType<Pod["post"]> {
    return this.post("permit", body);
  }

  /** Sends a request to one of the operator's endpoints. Returns the HTTP status and the error message. */
  async post(
    endpoint: "permit" | "promote" | "verify" | "compaction-hold",
    content: string | object,
  ): Promise<{ readonly status: number; readonly error: string }> {
    const body = typeof content === "string" ? content : JSON.stringify(content);
    const response = await fetch(`${this.server.listenPeerUrl}/kvorum/v1/${endpoint}`, { method: "POST", body });
    const { error = "" } = (await response.json()) as { readonly error?: string };
    return { status: response.status, error };
  }

  /** Requests a path on one of the pod's ports, and returns the status and the body. */
  async probe(
    path: string,
    port: keyof PodPorts = "client",
  ): Promise<{ readonly status: number; readonly text: string }> {
    const response = await fetch(`http://127.0.0.1:${String(this.#ports[port])}${path}`);
    return { status: response.status, text: await response.text() };
  }

  /** Waits until the pod reaches the given phase. */
  async reaches(phase: IdentityResponse["phase"], timeoutMs = 60_000): Promise<IdentityResponse> {
    let last: IdentityResponse | undefined;
    try {
      return await waitUntil(
        `${this.name} is ${phase}`,
        async () => {
          last = await this.identity();
          return last.phase === phase ? last : undefined;
        },
        { timeoutMs },
      );
    } catch (error) {
      throw new Error(`${this.name} last reported ${JSON.stringify(last)}:\n${this.server.lastLog()}`, {
        cause: error,
      });
    }
  }
}

/**
 * Returns the command that starts `kvorum`. The name "kvorum" selects the build, and "source" runs it from source. Any
 * other name is the path of a program.
 */
export function kvorumCommand(name: string): readonly string[] {
  if (name === "kvorum") return [join(repositoryRoot, "dist/bin/kvorum")];
  if (name === "source") {
    return [process.execPath, "--no-warnings", join(repositoryRoot, "server/cli/kvorum-main.ts")];
  }
  return [name];
}
