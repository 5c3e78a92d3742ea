/** The part of a `Clock` that schedulers use, backed by Node's event loop. */
export const eventLoop = {
  monotonicMs: (): number => performance.now(),
  /** Calls `run` after the event loop's poll phase, when all socket input of this iteration has been read. */
  nextIteration(this: void, run: () => void): void {
    setImmediate(run);
  },
};
