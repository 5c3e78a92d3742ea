/** How long this thread computes for a work, in ms. Unlike the wall clock's, this time does not grow on a busy machine. */
export function cpuMsOf(work: () => void): number {
  const start = process.threadCpuUsage();
  work();
  const { user, system } = process.threadCpuUsage(start);
  return (user + system) / 1000;
}
