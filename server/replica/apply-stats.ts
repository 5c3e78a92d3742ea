import { Distribution, doublingBounds } from "../base/distribution.ts";
import type { Fault } from "../base/domain-error.ts";
import type { InternalRaftRequest } from "../proto/gen/raft_internal_pb.js";
import type { RangeRequest } from "../proto/gen/rpc_pb.js";
import { OperationDurations, operationName, type OperationStats } from "./operation-durations.ts";

/** etcd's default for --warning-apply-duration. */
const SLOW_APPLY_MS = 100;
const BOUNDS_SECONDS = doublingBounds(0.0001, 20);

/** Called for every request that took longer than --warning-apply-duration. */
export type SlowRequestListener = (
  operation: string,
  tookMs: number,
  request: InternalRaftRequest | RangeRequest,
) => void;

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
    const operation = operationName(request);
    // As in etcd, the fault "compacted" counts as a success.
    this.#applied.observe(operation, fault === undefined || fault === "compacted", tookMs);
    this.#reportIfSlow(operation, tookMs, request);
  }

  onRange(request: RangeRequest, hasSucceeded: boolean, tookMs: number): void {
    (hasSucceeded ? this.rangeSucceeded : this.rangeFailed).observe(tookMs / 1000);
    this.#reportIfSlow("Range", tookMs, request);
  }

  /** The operations that have been applied so far. */
  get operations(): readonly OperationStats[] {
    return this.#applied.all;
  }

  #reportIfSlow(operation: string, tookMs: number, request: InternalRaftRequest | RangeRequest): void {
    if (tookMs <= this.#slowMs) return;
    this.slowCount++;
    this.#onSlow(operation, tookMs, request);
  }
}
