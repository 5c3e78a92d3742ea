/**
 * A long task that is split into time slices, written as a generator. At each `yield`, the caller may let other work
 * run.
 */
export type Slices<T> = Generator<undefined, T>;

/** Runs sliced work to completion without yielding. Use it only for work that is known to be short. */
export function runToCompletion<T>(slices: Slices<T>): T {
  let step = slices.next();
  while (!step.done) step = slices.next();
  return step.value;
}
