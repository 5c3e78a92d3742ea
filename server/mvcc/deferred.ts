import type { Fetching } from "./fetching.ts";

/**
 * An answer: there already, or made when it is sent, out of records that only it needs. An entry is applied before they
 * are fetched.
 */
export type Deferred<T> = { readonly value: T } | { readonly make: () => Fetching<T> };

/** An answer that needs nothing more. */
export function resolvedDeferred<T>(value: T): Deferred<T> {
  return { value };
}

/** Makes an answer, if it is not there yet. */
export function* resolveDeferred<T>(deferred: Deferred<T>): Fetching<T> {
  return "value" in deferred ? deferred.value : yield* deferred.make();
}
