import { Distribution } from "../base/distribution.ts";

/** Fields of a request that say nothing of what is asked for. */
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

/** etcd's name of the one operation that a request for the log holds: its field, with a capital. The hot ones are not searched for. */
export function operationName(request: { readonly put?: unknown; readonly txn?: unknown }): string {
  if (request.put !== undefined) return "Put";
  if (request.txn !== undefined) return "Txn";
  for (const [field, value] of Object.entries(request)) {
    if (value === undefined || NON_OPERATION_FIELDS.has(field)) continue;
    return field.charAt(0).toUpperCase() + field.slice(1);
  }
  return "unknown";
}
