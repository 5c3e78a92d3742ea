import { setTimeout as sleep } from "node:timers/promises";
import type { Random } from "#/server/lib/base/prng.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";
import { deploymentBody } from "./deployment-body.ts";
import { KubeFailure, type KubeApi } from "./kube-api.ts";
import { unsettledReasons } from "./settled.ts";
import type { WriteTimes } from "./write-times.ts";

const RETRY_PAUSE_MS = 200;
const POLL_MS = 1000;
const SETTLE_TIMEOUT_MS = 180_000;
/** The number of deployments that are scaled at once. */
const SCALE_CONCURRENCY = 5;
const CONFLICT = 409;

/** Creates the deployments of one namespace, then scales them to random sizes in each round. */
export class ScalingRounds {
  readonly #api: KubeApi;
  readonly #namespace: string;
  readonly #random: Random;
  readonly #times: WriteTimes;
  /** The last acknowledged size of each deployment. */
  readonly #desired = new Map<string, number>();

  constructor(options: {
    readonly api: KubeApi;
    readonly namespace: string;
    readonly random: Random;
    readonly times: WriteTimes;
  }) {
    this.#api = options.api;
    this.#namespace = options.namespace;
    this.#random = options.random;
    this.#times = options.times;
  }

  /** The number of pods that run once all deployments have settled. */
  get pods(): number {
    return [...this.#desired.values()].reduce((sum, replicas) => sum + replicas, 0);
  }

  async create(count: number): Promise<void> {
    for (let n = 0; n < count; n++) {
      const name = `scaled-${String(n).padStart(2, "0")}`;
      await this.#retryUntilAcknowledged(() =>
        this.#api.call("POST", this.#deploymentsPath, { body: deploymentBody(name) }),
      );
      this.#desired.set(name, 0);
    }
  }

  /**
   * Scales every deployment to a random size and waits until all have reached it. Returns the duration in milliseconds.
   */
  async round(maxReplicas: number): Promise<number> {
    const startMs = performance.now();
    const names = [...this.#desired.keys()];
    for (let offset = 0; offset < names.length; offset += SCALE_CONCURRENCY) {
      await Promise.all(
        names
          .slice(offset, offset + SCALE_CONCURRENCY)
          .map((name) => this.#scale(name, this.#random.below(maxReplicas + 1))),
      );
    }
    await this.settled();
    return performance.now() - startMs;
  }

  /** Resolves when every deployment has its last acknowledged size and its pods are running. */
  async settled(): Promise<void> {
    let reasons: readonly string[] = [];
    try {
      await waitUntil(
        "the deployments are settled",
        async () => (reasons = await this.#pendingReasons()).length === 0 || undefined,
        {
          timeoutMs: SETTLE_TIMEOUT_MS,
          everyMs: POLL_MS,
        },
      );
    } catch (error) {
      throw new Error(`the deployments are not settled: ${reasons.slice(0, 5).join("; ")}`, { cause: error });
    }
  }

  async #pendingReasons(): Promise<readonly string[]> {
    const { items: deployments } = await this.#api.list(this.#deploymentsPath);
    const { items: pods } = await this.#api.list(`/api/v1/namespaces/${this.#namespace}/pods`);
    return unsettledReasons(this.#desired, deployments, pods);
  }

  async #scale(name: string, replicas: number): Promise<void> {
    await this.#retryUntilAcknowledged(() =>
      this.#api.mergePatch(`${this.#deploymentsPath}/${name}/scale`, { spec: { replicas } }),
    );
    this.#desired.set(name, replicas);
  }

  get #deploymentsPath(): string {
    return `/apis/apps/v1/namespaces/${this.#namespace}/deployments`;
  }

  async #retryUntilAcknowledged(call: () => Promise<unknown>): Promise<void> {
    for (;;) {
      const startMs = performance.now();
      try {
        await call();
        this.#times.record(startMs, performance.now());
        return;
      } catch (error) {
        if (!(error instanceof KubeFailure)) throw error;
        // A conflict means either that an earlier create succeeded but its response was lost, or that a controller
        // changed the object concurrently.
        if (error.status === CONFLICT && error.message.includes("already exists")) return;
        if (!error.isUncertain && error.status !== CONFLICT) throw error;
        await sleep(RETRY_PAUSE_MS);
      }
    }
  }
}
