import type { Fetching } from "./fetching.ts";

/**
 * A response that is either available already or built when it is sent. Building it may fetch records that only the
 * response needs, so the Raft entry can be applied without waiting for those records.
 *
 * `make` must call a generator that is declared once. V8 builds a new prototype for each generator that is a closure.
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

/** Transforms a response, as soon as it is available. */
export function mapDeferred<A, B>(deferred: Deferred<A>, transform: (value: A) => B): Deferred<B> {
  if ("value" in deferred) return resolvedDeferred(transform(deferred.value));
  return { make: () => mapResult(deferred.make(), transform) };
}

function* mapResult<A, B>(fetching: Fetching<A>, transform: (value: A) => B): Fetching<B> {
  return transform(yield* fetching);
}
