import type { Cluster, ClusterMember } from "../../support/members/cluster.ts";
import { startCluster, type Contender } from "../shared/contender.ts";
import { driverFor, type Driver, type DriverOptions, type Figures, type Workload } from "../shared/driver.ts";
import type { Run } from "../shared/measurements.ts";
import { supervise } from "../shared/supervise.ts";

/** The number of concurrent clients in a load step. */
export const CLIENTS = 100;

export interface TrialOptions {
  readonly server: Contender;
  readonly driverProgram: string;
  readonly seconds: number;
  readonly quotaBytes: number;
  readonly record: (step: string, figures: Figures) => void;
}

/**
 * One server's benchmark run along one axis, such as a growing number of keys. It owns the cluster and the programs
 * that the run starts.
 */
export class Trial implements AsyncDisposable {
  readonly options: TrialOptions;
  readonly #abortController = new AbortController();
  #cleanUp = new AsyncDisposableStack();
  #members: readonly ClusterMember[] = [];

  constructor(options: TrialOptions) {
    this.options = options;
  }

  /** Aborted when the trial ends. */
  get signal(): AbortSignal {
    return this.#abortController.signal;
  }

  /** Removes the previous cluster, and starts an empty one. */
  async freshCluster(size = 1): Promise<Cluster> {
    await this.#cleanUp.disposeAsync();
    this.#cleanUp = new AsyncDisposableStack();
    const { server, quotaBytes } = this.options;
    const cluster = await startCluster(server, { size, quotaBytes }, this.#cleanUp);
    this.#members = cluster.members;
    return cluster;
  }

  driver(workload: Partial<Workload>, options: DriverOptions = {}): Driver {
    const { driverProgram, seconds } = this.options;
    return driverFor(
      driverProgram,
      { keys: 0, valueBytes: 0, seconds, ...workload },
      { ...options, signal: this.signal },
    );
  }

  /** Runs a step without recording it. */
  run<T>(step: string, run: () => Promise<T>): Promise<T> {
    return supervise(`${step}, ${this.options.server.label}`, this.#members, run);
  }

  /** Runs a step, and records its results for the current point of the axis. */
  async measure(step: string, run: () => Promise<Figures>): Promise<Figures> {
    const figures = await this.run(step, run);
    this.options.record(step, figures);
    return figures;
  }

  /** Measures several steps in order. */
  async measureAll(member: ClusterMember, driver: Driver, steps: Readonly<Record<string, Run>>): Promise<void> {
    for (const [step, run] of Object.entries(steps)) await this.measure(step, () => run(member, driver));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#abortController.abort();
    await this.#cleanUp.disposeAsync();
  }
}
