import type { PutRequest, RequestOp, TxnRequest } from "../../lib/proto/gen/rpc_pb.js";
import type { SizeAccounting } from "../../storage/backend/size-accounting.ts";
import type { IndexMemory } from "./index-memory.ts";
import type { Operation } from "./operation.ts";

/**
 * etcd's estimates of the bytes that a put adds besides its key and value, and that a lease adds (storage/quota.go).
 */
const PUT_OVERHEAD_BYTES = 256;
const LEASE_COST_BYTES = 64;

/** Estimates how many bytes an operation may add to the database. Returns 0 for an operation that adds nothing. */
export function quotaCost(operation: Operation): number {
  if (operation.kind === "put") return putCost(operation.request);
  if (operation.kind === "txn") return txnCost(operation.request);
  return operation.kind === "lease-grant" ? LEASE_COST_BYTES : 0;
}

/** The limits on the database's size and on the memory of its index. */
export class Quota {
  readonly #sizes: SizeAccounting;
  readonly #quotaBytes: number;
  readonly #memory: IndexMemory;

  /** A `quotaBytes` of 0 or less disables the limit on the database size. The memory limit still applies. */
  constructor(sizes: SizeAccounting, quotaBytes: number, memory: IndexMemory) {
    this.#memory = memory;
    this.#sizes = sizes;
    this.#quotaBytes = quotaBytes;
  }

  /**
   * The used fraction of whichever limit is closer to being reached. It is above 1 for a member that is over a limit.
   */
  get usedShare(): number {
    return this.#shareOf(this.#sizes.dbSize);
  }

  /** Like `usedShare`, but without the free pages, which new writes fill first. */
  get occupiedShare(): number {
    return this.#shareOf(this.#sizes.dbSizeInUse);
  }

  /** Checks whether an operation that adds `costBytes` (see `quotaCost`) is within both limits. */
  fits(costBytes: number): boolean {
    if (costBytes === 0) return true;
    return !this.#memory.isFull && (this.#quotaBytes <= 0 || this.#sizes.dbSize + costBytes < this.#quotaBytes);
  }

  #shareOf(sizeBytes: number): number {
    const sizeShare = this.#quotaBytes > 0 ? sizeBytes / this.#quotaBytes : 0;
    return Math.max(sizeShare, this.#memory.usedBytes / this.#memory.limitBytes);
  }
}

function putCost({ key, value }: PutRequest): number {
  return PUT_OVERHEAD_BYTES + key.length + value.length;
}

function txnCost({ success, failure }: TxnRequest): number {
  return Math.max(branchCost(success), branchCost(failure));
}

function branchCost(ops: readonly RequestOp[]): number {
  return ops.reduce((cost, { request }) => {
    if (request.case === "requestPut") return cost + putCost(request.value);
    return request.case === "requestTxn" ? cost + txnCost(request.value) : cost;
  }, 0);
}
