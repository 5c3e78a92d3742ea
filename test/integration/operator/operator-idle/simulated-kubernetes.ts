import { fork, type ChildProcess } from "node:child_process";
import { existsSync } from "node:fs";
import { join, resolve } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import type { SecretData } from "#/operator/certificates/secret-data.ts";
import { findCondition } from "#/operator/types/condition.ts";
import type { EtcdCluster } from "#/operator/types/cluster/etcd-cluster.ts";
import { certificateSecretName, memberSecretName } from "#/operator/types/names.ts";
import { repositoryRoot } from "#/tools/repository-root.ts";
import { SimulatedEnvironment } from "#/test/simulation/operator/controllers/simulated-environment.ts";
import { SimulatedMembers } from "#/test/simulation/operator/controllers/simulated-members.ts";
import { StoredObjects } from "#/test/simulation/operator/controllers/stored-objects.ts";
import { FakeKube } from "#/test/support/fake-kube/fake-kube.ts";
import { MemberEndpoints } from "./operator-idle-members.ts";

/** The approximate size of the fields that the kubelet and the controllers add to a pod, beyond its spec. */
const POD_BYTES = 6_000;
/** The approximate interval at which kube-apiserver sends bookmarks. */
const BOOKMARK_MS = 60_000;
/**
 * The interval at which the simulated kubelets and controllers run. Each run takes at most `MAX_STEPS_PER_INTERVAL`
 * steps.
 */
const STEP_INTERVAL_MS = 5;
const MAX_STEPS_PER_INTERVAL = 20;
/** The interval after a run that had nothing to do. */
const IDLE_INTERVAL_MS = 40;

export interface OperatorOptions {
  /** The folder of a build, or "source". */
  readonly built: string;
  readonly nodeFlags: readonly string[];
  readonly metricsPort?: number;
  /** Whether the operator holds the leader lease, which it would lose if its clock were shifted. Defaults to true. */
  readonly holdsLease?: boolean;
  /** The folder with the files of the operator's ServiceAccount. Without it, the operator sends no token. */
  readonly accountFolder?: string;
}

/**
 * Runs a real operator process against an in-memory API server. The pods and members are simulated behind real sockets.
 */
export class SimulatedKubernetes implements AsyncDisposable {
  readonly kube = new FakeKube();
  readonly objects = new StoredObjects(this.kube.store);
  readonly members = new SimulatedMembers(() => Date.now());
  readonly environment = new SimulatedEnvironment(this.objects, this.members, () => Date.now(), {
    network: "127.77",
    podFiller: "x".repeat(POD_BYTES),
  });
  readonly #endpoints = new MemberEndpoints(this.members);
  readonly #shutdown = new AbortController();
  #operator: ChildProcess | undefined;
  #simulationLoop: Promise<void> | undefined;

  /** Whether every cluster matches its spec, and all of its members are ready. */
  get isBootstrapped(): boolean {
    return this.objects.list("clusters").every((object) => {
      const { spec, status } = object as unknown as EtcdCluster;
      return (
        status?.readyReplicas === spec.replicas &&
        findCondition(status.conditions, "Progressing")?.reason === "AsWanted"
      );
    });
  }

  /** Starts the API server, and then starts the operator in the same way as its launcher. */
  async start({
    built,
    nodeFlags,
    metricsPort = 0,
    holdsLease = true,
    accountFolder = "",
  }: OperatorOptions): Promise<ChildProcess> {
    const modules =
      built === "source"
        ? ["config/config.ts", "cli/run-operator.ts"].map((file) => join(repositoryRoot, "operator", file))
        : ["operator-config.js", "run-operator.js"].map((file) => resolve(built, "lib", file));
    const missing = modules.find((file) => !existsSync(file));
    if (missing !== undefined) throw new Error(`${missing} is missing: type "npm run build" first, or --built source`);
    this.kube.bookmarkMs = BOOKMARK_MS;
    const args = [await this.kube.start(), ...modules, String(metricsPort), String(holdsLease), accountFolder];
    this.#operator = fork(new URL("operator-idle-process.ts", import.meta.url), args, {
      execArgv: [...nodeFlags, "--expose-gc"],
      stdio: ["ignore", "inherit", "ignore", "ipc"],
    });
    this.#simulationLoop = this.#runSimulation();
    return this.#operator;
  }

  /** Drops the records that would fill the memory of a long run: the calls, the Events and the history of changes. */
  dropRecords(): void {
    for (const { metadata } of this.objects.list("events")) this.objects.delete("events", metadata.name);
    this.kube.store.compact();
    this.kube.calls.length = 0;
    this.members.calls.length = 0;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#shutdown.abort();
    this.#operator?.kill("SIGKILL");
    await this.#simulationLoop;
    this.#endpoints.close();
    await this.kube.down();
  }

  async #runSimulation(): Promise<void> {
    const findData = (name: string): SecretData | undefined =>
      this.objects.find("secrets", name)?.["data"] as SecretData | undefined;
    // Members with a user-provided certificate share one Secret.
    const findSecret = (cluster: string): SecretData | undefined =>
      findData(memberSecretName(cluster, 0)) ?? findData(certificateSecretName(cluster, "Members"));
    while (!this.#shutdown.signal.aborted) {
      await this.#endpoints.listen(findSecret);
      let count = 0;
      for (; count < MAX_STEPS_PER_INTERVAL && this.environment.step() !== undefined; count++)
        await this.#endpoints.listen(findSecret);
      await sleep(count === 0 ? IDLE_INTERVAL_MS : STEP_INTERVAL_MS);
    }
  }
}
