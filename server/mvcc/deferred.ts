import type { Fetching } from "./fetching.ts";

/**
 * A response that is either available already or built when it is sent. Building it may fetch records that only the
 * response needs, so the Raft entry can be applied without waiting for those records.
 */
export type Deferred<T> = { readonly value: T } | { readonly make: () => Fetching<T> };

/** Wraps a response that is already available. */
export function resolvedDeferred<T>(value: T): Deferred<T> {
  return { value };
}

/** Returns the response, building it first if necessary. */
export function* resolveDeferred<T>(deferred: Deferred<T>): Fetching<T> {
  return "value" in deferred ? deferred.value : yield* deferred.make();
}
