import { Distribution } from "../../lib/base/distribution.ts";

/** The fields of a request that do not identify its operation. */
const NON_OPERATION_FIELDS = new Set(["$typeName", "$unknown", "header", "ID"]);

/** How long one kind of operation took, in seconds. */
export interface OperationStats {
  readonly operation: string;
  readonly succeeded: Distribution;
  readonly failed: Distribution;
}

/** Durations by operation and outcome. */
export class OperationDurations {
  readonly #boundsSeconds: readonly number[];
  readonly #stats = new Map<string, OperationStats>();

  constructor(boundsSeconds: readonly number[]) {
    this.#boundsSeconds = boundsSeconds;
  }

  /** The operations that have been observed so far. */
  get all(): readonly OperationStats[] {
    return [...this.#stats.values()];
  }

  observe(operation: string, hasSucceeded: boolean, tookMs: number): void {
    const { succeeded, failed } = this.#stats.get(operation) ?? this.#add(operation);
    (hasSucceeded ? succeeded : failed).observe(tookMs / 1000);
  }

  #add(operation: string): OperationStats {
    const bounds = this.#boundsSeconds;
    const entry = { operation, succeeded: new Distribution(bounds), failed: new Distribution(bounds) };
    this.#stats.set(operation, entry);
    return entry;
  }
}

/**
 * Returns etcd's name for the single operation in a Raft request, which is the capitalized name of the operation's
 * field. Put and Txn are the most frequent operations, so they are checked before the search through all fields.
 */
export function operationName(request: { readonly put?: unknown; readonly txn?: unknown }): string {
  if (request.put !== undefined) return "Put";
  if (request.txn !== undefined) return "Txn";
  for (const [field, value] of Object.entries(request)) {
    if (value === undefined || NON_OPERATION_FIELDS.has(field)) continue;
    return field.charAt(0).toUpperCase() + field.slice(1);
  }
  return "unknown";
}
