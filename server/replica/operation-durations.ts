import { Distribution } from "../base/distribution.ts";

/** Fields of a request that say nothing of what is asked for. */
const NO_OPERATION = new Set(["$typeName", "$unknown", "header", "ID"]);

/** How long one kind of operation took, in seconds. */
export interface OperationTally {
  readonly operation: string;
  readonly succeeded: Distribution;
  readonly failed: Distribution;
}

/** Durations by operation and outcome. */
export class OperationDurations {
  readonly #boundsSeconds: readonly number[];
  readonly #tallies = new Map<string, OperationTally>();

  constructor(boundsSeconds: readonly number[]) {
    this.#boundsSeconds = boundsSeconds;
  }

  /** The operations that have been observed so far. */
  get all(): readonly OperationTally[] {
    return [...this.#tallies.values()];
  }

  observe(operation: string, hasSucceeded: boolean, tookMs: number): void {
    const { succeeded, failed } = this.#tallies.get(operation) ?? this.#add(operation);
    (hasSucceeded ? succeeded : failed).observe(tookMs / 1000);
  }

  #add(operation: string): OperationTally {
    const bounds = this.#boundsSeconds;
    const tally = { operation, succeeded: new Distribution(bounds), failed: new Distribution(bounds) };
    this.#tallies.set(operation, tally);
    return tally;
  }
}

/** etcd's name of the one operation that a request for the log holds: its field, with a capital. The hot ones are not searched for. */
export function operationName(request: { readonly put?: unknown; readonly txn?: unknown }): string {
  if (request.put !== undefined) return "Put";
  if (request.txn !== undefined) return "Txn";
  for (const [field, value] of Object.entries(request)) {
    if (value === undefined || NO_OPERATION.has(field)) continue;
    return field.charAt(0).toUpperCase() + field.slice(1);
  }
  return "unknown";
}
