import { pause, type Clock, type Timer } from "./clock.ts";
import type { KubeClient } from "./kube-client.ts";
import { KubeError, isFault } from "./kube-error.ts";
import { leaseKind } from "./kinds.ts";
import { microTime } from "./micro-time.ts";
import type { ObjectKey } from "./object-key.ts";
import { withAddedMetadata, type AddedMetadata } from "./added-metadata.ts";
import type { KubeMeta } from "./kube-object.ts";

type Lease = NonNullable<(typeof leaseKind)["objects"]>;

/** The timing of leader election. */
export interface ElectionTimes {
  /** How long a candidate waits after the last observed renewal before it takes over. */
  readonly leaseMs: number;
  /**
   * How long after its last renewal a leader steps down. It must be less than `leaseMs`, or there could be two leaders.
   */
  readonly renewDeadlineMs: number;
  /** The interval between attempts to acquire or renew the lease. */
  readonly retryMs: number;
}

/** The defaults of client-go's leader election. */
export const ELECTION_TIMES: ElectionTimes = { leaseMs: 15_000, renewDeadlineMs: 10_000, retryMs: 2_000 };

/**
 * The maximum extra delay of a candidate as a multiple of `retryMs`, so that candidates do not retry in lockstep
 * (client-go: JitterFactor).
 */
const CANDIDATE_JITTER = 1.2;

/** The dependencies and settings of a leader elector. */
export interface ElectorOptions {
  /**
   * A dedicated client. The election must continue while other calls are queued, and only the election's writes may
   * skip the leadership check.
   */
  readonly client: KubeClient;
  readonly clock: Clock;
  readonly random: () => number;
  readonly lease: ObjectKey;
  readonly leaseMetadata?: AddedMetadata;
  /** A unique identity. It must differ even from that of an earlier process in the same pod. */
  readonly identity: string;
  readonly times?: ElectionTimes;
  readonly onAcquired: () => void;
  /**
   * Called at most once, when leadership is lost. The elector cannot be used afterwards, and the process must stop all
   * work at once.
   */
  readonly onLost: (reason: string) => void;
  readonly onProblem: (problem: string, error: KubeError) => void;
}

/**
 * Elects a leader among several processes with a Lease object, as client-go does. Each process measures expiry on its
 * own clock, from when it last saw the lease change, so clocks need not agree.
 *
 * `isLeader` reads the clock on every call. A process that resumes after a long pause therefore cannot act as the
 * leader.
 */
export class LeaderElector {
  readonly #options: ElectorOptions;
  readonly #times: ElectionTimes;
  readonly #stopped = new AbortController();
  #state: "candidate" | "leading" | "stopped" = "candidate";
  #observed: { readonly lease: Lease; readonly atMs: number } | undefined;
  /** When the request that last renewed the lease was sent. */
  #renewedMs = 0;
  #deadline: Timer | undefined;
  #loop: Promise<void> | undefined;

  constructor(options: ElectorOptions) {
    this.#options = options;
    this.#times = options.times ?? ELECTION_TIMES;
  }

  /** Whether this process is the leader at this moment. */
  isLeader(): boolean {
    const { clock } = this.#options;
    return this.#state === "leading" && clock.monotonicMs() < this.#renewedMs + this.#times.renewDeadlineMs;
  }

  /** Returns the last observed holder of the lease. */
  holder(): string | undefined {
    return leaseHolder(this.#observed?.lease);
  }

  /** Starts campaigning. The elector runs until it loses leadership or `stop` is called. */
  start(): void {
    this.#loop ??= this.#run();
  }

  /**
   * Stops renewing and releases the lease, so that the next leader need not wait for it to expire. Stop all work before
   * calling this.
   */
  async stop(): Promise<void> {
    const wasLeader = this.isLeader();
    this.#state = "stopped";
    this.#deadline?.cancel();
    this.#stopped.abort();
    await this.#loop;
    if (wasLeader) await this.#release();
  }

  async #run(): Promise<void> {
    const { clock, random } = this.#options;
    const { signal } = this.#stopped;
    while (!signal.aborted) {
      try {
        await this.#tryAcquireOrRenew();
      } catch (error) {
        if (!(error instanceof KubeError)) throw error;
        if (!signal.aborted && !isFault(error, "Conflict", "AlreadyExists")) {
          this.#options.onProblem(`cannot read or update the Lease ${this.#options.lease.name}`, error);
        }
      }
      const jitter = this.#state === "leading" ? 0 : random() * CANDIDATE_JITTER;
      await pause(clock, this.#times.retryMs * (1 + jitter), signal);
    }
  }

  async #tryAcquireOrRenew(): Promise<void> {
    const { client, clock, lease: key, identity } = this.#options;
    if (this.#state === "leading" && this.#observed) {
      const sentMs = clock.monotonicMs();
      const renewed = await this.#update(this.#observed.lease, sentMs);
      if (renewed) return;
    }
    const current = await client.find(leaseKind, key, this.#limits());
    const sentMs = clock.monotonicMs();
    if (!current) return this.#create(sentMs);
    this.#observe(current);
    const holder = leaseHolder(current);
    if (holder !== undefined && holder !== identity) {
      if (this.#state === "leading") return this.#loseLeadership(`${holder} has acquired the Lease`);
      if (sentMs < (this.#observed?.atMs ?? sentMs) + leaseDurationMs(current, this.#times)) return;
    }
    await this.#update(current, sentMs);
  }

  async #create(sentMs: number): Promise<void> {
    const { client, lease, leaseMetadata } = this.#options;
    const object = { metadata: withAddedMetadata<KubeMeta>(lease, leaseMetadata), spec: this.#buildSpec(undefined) };
    this.#onLeaseWritten(await client.create(leaseKind, object, this.#limits()), sentMs);
  }

  /**
   * Writes this process's identity into the lease. Returns false if the lease has changed or been deleted since it was
   * read.
   */
  async #update(lease: Lease, sentMs: number): Promise<boolean> {
    try {
      const metadata = withAddedMetadata(lease.metadata, this.#options.leaseMetadata);
      const object = { ...lease, metadata, spec: this.#buildSpec(lease) };
      this.#onLeaseWritten(await this.#options.client.update(leaseKind, object, this.#limits()), sentMs);
      return true;
    } catch (error) {
      if (isFault(error, "Conflict", "NotFound")) return false;
      throw error;
    }
  }

  #buildSpec(previous: Lease | undefined): NonNullable<Lease["spec"]> {
    const { clock, identity } = this.#options;
    const now = microTime(clock.unixMs());
    const isHeldByUs = leaseHolder(previous) === identity;
    const transitions = previous?.spec?.leaseTransitions ?? 0;
    return {
      holderIdentity: identity,
      leaseDurationSeconds: Math.ceil(this.#times.leaseMs / 1000),
      acquireTime: isHeldByUs ? (previous?.spec?.acquireTime ?? now) : now,
      renewTime: now,
      leaseTransitions: previous === undefined || isHeldByUs ? transitions : transitions + 1,
    };
  }

  #observe(lease: Lease): void {
    const isSame = this.#observed?.lease.metadata.resourceVersion === lease.metadata.resourceVersion;
    if (!isSame) this.#observed = { lease, atMs: this.#options.clock.monotonicMs() };
  }

  #onLeaseWritten(lease: Lease, sentMs: number): void {
    if (this.#state === "stopped") return;
    this.#observe(lease);
    this.#renewedMs = sentMs;
    this.#deadline?.cancel();
    const remainingMs = sentMs + this.#times.renewDeadlineMs - this.#options.clock.monotonicMs();
    this.#deadline = this.#options.clock.after(remainingMs, () => {
      this.#loseLeadership(`the Lease could not be renewed for ${String(this.#times.renewDeadlineMs / 1000)} s`);
    });
    if (this.#state === "leading") return;
    this.#state = "leading";
    this.#options.onAcquired();
  }

  #loseLeadership(reason: string): void {
    if (this.#state === "stopped") return;
    this.#state = "stopped";
    this.#deadline?.cancel();
    this.#stopped.abort();
    this.#options.onLost(reason);
  }

  async #release(): Promise<void> {
    const { client, clock } = this.#options;
    if (!this.#observed) return;
    const { lease } = this.#observed;
    const spec = { ...lease.spec, holderIdentity: "", leaseDurationSeconds: 1, renewTime: microTime(clock.unixMs()) };
    const object = { ...lease, spec };
    try {
      await client.update(leaseKind, object, { timeoutMs: this.#times.retryMs, attemptsMax: 1 });
    } catch (error) {
      // If the release fails, the lease expires by itself.
      if (!(error instanceof KubeError)) throw error;
    }
  }

  #limits(): { readonly timeoutMs: number; readonly attemptsMax: number; readonly signal: AbortSignal } {
    // Use half the deadline, so that a request that hangs leaves time for another one.
    return { timeoutMs: this.#times.renewDeadlineMs / 2, attemptsMax: 1, signal: this.#stopped.signal };
  }
}

function leaseHolder(lease: Lease | undefined): string | undefined {
  return lease?.spec?.holderIdentity || undefined;
}

function leaseDurationMs(lease: Lease, times: ElectionTimes): number {
  const seconds = lease.spec?.leaseDurationSeconds;
  return seconds === undefined ? times.leaseMs : seconds * 1000;
}
