import { Distribution, doublingBounds } from "../../lib/base/distribution.ts";
import type { ApplyEvent } from "../../state/apply/outcome.ts";
import { MvccStats } from "../../state/mvcc/mvcc-stats.ts";
import { ConsensusStats } from "../../consensus/driver/consensus-stats.ts";
import { DISK_BOUNDS_S, LogStats } from "../../consensus/driver/log-stats.ts";
import { ApplyStats, type SlowRequestListener } from "./apply-stats.ts";
import { OperationDurations } from "./operation-durations.ts";
import { CatchUpStats } from "./catch-up-stats.ts";
import { ThreadClock } from "../../lib/base/thread-clock.ts";
import { WaitSources } from "../../lib/base/wait-sources.ts";

const LATENCY_BOUNDS_SECONDS = doublingBounds(0.001, 14);

export interface NodeStatsOptions {
  /** A monotonic clock in milliseconds. Without one, all durations are zero. */
  readonly nowMs?: (() => number) | undefined;
  /** Returns the total time for which the thread has slept. */
  readonly idleMs?: (() => number) | undefined;
  /** An apply or a read that takes longer than this counts as slow (etcd's --warning-apply-duration). */
  readonly slowApplyMs?: number | undefined;
  readonly onSlowApply?: SlowRequestListener | undefined;
}

/**
 * A member's counters and histograms since its process started. The components update these plain numbers, and the
 * metrics exporter gives them their metric names. They are kept outside the replicated state, because installing a
 * snapshot replaces that state.
 */
export class NodeStats {
  readonly #nowMs: () => number;
  readonly mvcc = new MvccStats();
  readonly apply: ApplyStats;
  readonly waits: WaitSources;
  readonly log: LogStats;
  readonly disk = {
    commitSeconds: new Distribution(DISK_BOUNDS_S),
    /** The part of a commit that is spent writing to the store. */
    commitWriteSeconds: new Distribution(DISK_BOUNDS_S),
    defragSeconds: new Distribution(doublingBounds(0.1, 13)),
    defragsRunning: 0,
    /** The time from taking a snapshot to releasing it. */
    snapshotSeconds: new Distribution(doublingBounds(0.01, 17)),
    /** The total time to receive a snapshot from the leader, and the time to sync it to disk. */
    receivedSeconds: new Distribution(doublingBounds(0.1, 10)),
    receivedSyncSeconds: new Distribution(DISK_BOUNDS_S),
  };
  readonly catchUp = new CatchUpStats();
  readonly hash = {
    fullHashSeconds: new Distribution(doublingBounds(0.01, 15)),
    revisionSeconds: new Distribution(doublingBounds(0.01, 15)),
  };
  readonly compaction = {
    deletedRows: 0,
    lastUnixSeconds: 0,
    totalMs: new Distribution(doublingBounds(100, 14)),
    indexPauseMs: new Distribution(doublingBounds(0.5, 14)),
    rowsPauseMs: new Distribution(doublingBounds(1, 13)),
  };
  readonly consensus = new ConsensusStats();
  readonly leases = {
    granted: 0,
    revoked: 0,
    renewed: 0,
    expired: 0,
    /** The buckets range from one second to three months. */
    ttlSeconds: new Distribution(doublingBounds(1, 24)),
  };
  readonly watches = { streams: 0, sentEvents: 0, pendingEvents: 0 };
  /** The time from the arrival of a request to its outcome. */
  readonly requests = new OperationDurations(LATENCY_BOUNDS_SECONDS);
  /** How long it takes to pass responses to watch streams. */
  readonly watchSending = {
    eventsSeconds: new Distribution(LATENCY_BOUNDS_SECONDS),
    perEventSeconds: new Distribution(LATENCY_BOUNDS_SECONDS),
    controlSeconds: new Distribution(LATENCY_BOUNDS_SECONDS),
    progressSeconds: new Distribution(LATENCY_BOUNDS_SECONDS),
  };
  readonly health = {
    successes: 0,
    failures: 0,
    /** Keyed by probe and check name. */
    checks: new Map<string, HealthCheckStats>(),
  };

  constructor({ nowMs = () => 0, idleMs, slowApplyMs, onSlowApply }: NodeStatsOptions = {}) {
    this.#nowMs = nowMs;
    this.waits = new WaitSources(new ThreadClock(nowMs, idleMs));
    this.log = new LogStats(this.waits.wal);
    this.apply = new ApplyStats(slowApplyMs, onSlowApply);
  }

  /** Runs a task, and records its duration in seconds unless it fails. */
  async timed<T>(histogram: Distribution, task: () => Promise<T>): Promise<T> {
    const stop = this.start(histogram);
    const result = await task();
    stop();
    return result;
  }

  /** Starts a measurement. The returned function stops it and records the duration in seconds. */
  start(histogram: Distribution): () => void {
    const startMs = this.#nowMs();
    return () => {
      histogram.observe((this.#nowMs() - startMs) / 1000);
    };
  }

  /** Like `start`, but for sending a watch response with this many events. */
  startSending(events: number): () => void {
    const { eventsSeconds, perEventSeconds, controlSeconds } = this.watchSending;
    if (events === 0) return this.start(controlSeconds);
    const startMs = this.#nowMs();
    return () => {
      const seconds = (this.#nowMs() - startMs) / 1000;
      eventsSeconds.observe(seconds);
      perEventSeconds.observe(seconds / events);
    };
  }

  /** Updates the lease counters from the events that an applied entry produced. */
  onApplyEvents(applyEvents: readonly ApplyEvent[]): void {
    for (const event of applyEvents) {
      if (event.kind === "lease-granted") {
        this.leases.granted++;
        this.leases.ttlSeconds.observe(event.ttlSeconds);
      } else if (event.kind === "lease-revoked") this.leases.revoked++;
    }
  }

  onHealth(isHealthy: boolean): void {
    if (isHealthy) this.health.successes++;
    else this.health.failures++;
  }

  onHealthCheck(probe: string, name: string, isHealthy: boolean): void {
    const { checks } = this.health;
    const key = `${probe}/${name}`;
    const check = checks.get(key) ?? { probe, name, isHealthy, successes: 0, failures: 0 };
    checks.set(key, check);
    check.isHealthy = isHealthy;
    if (isHealthy) check.successes++;
    else check.failures++;
  }
}

/** The results of one check of one health probe. */
export interface HealthCheckStats {
  readonly probe: string;
  readonly name: string;
  isHealthy: boolean;
  successes: number;
  failures: number;
}
