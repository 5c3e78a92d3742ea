import { Distribution, doublingBounds } from "../../lib/base/distribution.ts";
import { DomainError, type Fault } from "../../lib/base/domain-error.ts";
import type { InternalRaftRequest } from "../../lib/proto/gen/raft_internal_pb.js";
import type { RangeRequest, TxnRequest } from "../../lib/proto/gen/rpc_pb.js";
import { OperationDurations, operationName, type OperationStats } from "./operation-durations.ts";

/** etcd's default for --warning-apply-duration. */
const SLOW_APPLY_MS = 100;
const BOUNDS_SECONDS = doublingBounds(0.0001, 20);

/** A log entry's request, or a read. */
export type TimedRequest = InternalRaftRequest | RangeRequest | TxnRequest;

/**
 * Called for every request that took longer than --warning-apply-duration. `result` is the error or the response. It is
 * undefined for an entry that succeeded, whose response is built later.
 */
export type SlowRequestListener = (request: TimedRequest, tookMs: number, result: unknown) => void;

/** The durations of applied requests and of reads, by operation. */
export class ApplyStats {
  readonly #slowMs: number;
  readonly #onSlow: SlowRequestListener;
  readonly #applied = new OperationDurations(BOUNDS_SECONDS);
  readonly rangeSucceeded = new Distribution(BOUNDS_SECONDS);
  readonly rangeFailed = new Distribution(BOUNDS_SECONDS);
  slowCount = 0;

  constructor(slowMs: number = SLOW_APPLY_MS, onSlow: SlowRequestListener = () => undefined) {
    this.#slowMs = slowMs;
    this.#onSlow = onSlow;
  }

  /** Records that the request of a log entry was applied. */
  onApplied(request: InternalRaftRequest, fault: Fault | undefined, tookMs: number): void {
    // As in etcd, the fault "compacted" counts as a success.
    this.#applied.observe(operationName(request), fault === undefined || fault === "compacted", tookMs);
    if (tookMs > this.#slowMs) this.reportIfSlow(request, tookMs, fault && new DomainError(fault));
  }

  onRange(hasSucceeded: boolean, tookMs: number): void {
    (hasSucceeded ? this.rangeSucceeded : this.rangeFailed).observe(tookMs / 1000);
  }

  /** The operations that have been applied so far. */
  get operations(): readonly OperationStats[] {
    return this.#applied.all;
  }

  reportIfSlow(request: TimedRequest, tookMs: number, result: unknown): void {
    if (tookMs <= this.#slowMs) return;
    this.slowCount++;
    this.#onSlow(request, tookMs, result);
  }
}
