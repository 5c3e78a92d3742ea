/**
 * Returns the CPU time that this thread spends on `work`, in milliseconds. Unlike wall-clock time, it does not grow on
 * a busy machine.
 */
export function cpuMsOf(work: () => void): number {
  const start = process.threadCpuUsage();
  work();
  const { user, system } = process.threadCpuUsage(start);
  return (user + system) / 1000;
}
