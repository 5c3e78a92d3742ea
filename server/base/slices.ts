/** Work that is split into time slices. At each `yield`, other work may run. */
export type Slices<T> = Generator<undefined, T>;

/** Runs sliced work to completion without yielding. Use it only for work that is known to be short. */
export function runToCompletion<T>(slices: Slices<T>): T {
  let step = slices.next();
  while (!step.done) step = slices.next();
  return step.value;
}
