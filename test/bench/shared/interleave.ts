/** A task that calls `yieldSlice` to let the others run, and continues when that promise resolves. */
type Task<T> = (yieldSlice: () => Promise<void>) => Promise<T>;

/** Runs one task at a time in round-robin order, and returns their results. A task that fails resumes no other. */
export function interleave<T>(tasks: readonly Task<T>[]): Promise<T[]> {
  const waiting: (() => void)[] = [];
  const enqueue = (): Promise<void> => new Promise((resolve) => waiting.push(resolve));
  const resumeNext = (): void => waiting.shift()?.();
  const yieldSlice = (): Promise<void> => {
    const resumed = enqueue();
    resumeNext();
    return resumed;
  };
  const results = tasks.map(async (task) => {
    await enqueue();
    const result = await task(yieldSlice);
    resumeNext();
    return result;
  });
  resumeNext();
  return Promise.all(results);
}
