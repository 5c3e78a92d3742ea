import type { ClusterMember } from "#/test/support/members/cluster.ts";

const PROGRESS_EVERY_MS = 30_000;
const CHECK_EVERY_MS = 500;

/** Runs a step and prints its progress. Rejects if one of the members exits, because the Go client would wait for it. */
export async function supervise<T>(
  title: string,
  members: readonly ClusterMember[],
  run: () => Promise<T>,
): Promise<T> {
  const startMs = performance.now();
  const progress = setInterval(() => {
    console.log(`  ${title}: running for ${((performance.now() - startMs) / 1000).toFixed(0)} s`);
  }, PROGRESS_EVERY_MS);
  // A deliberate restart does not trigger the watchdog, because it starts the new process before any timer runs.
  const { promise: exited, reject } = Promise.withResolvers<never>();
  const watchdog = setInterval(() => {
    const member = members.find(({ isRunning }) => !isRunning);
    if (member) reject(new Error(`member ${member.name} exited with ${String(member.exit)}`));
  }, CHECK_EVERY_MS);
  try {
    return await Promise.race([run(), exited]);
  } catch (error) {
    const logs = members.map((member) => `The log of ${member.name} ends with:\n${member.lastLog(5)}`);
    throw new Error([`${title} failed`, ...logs].join("\n"), { cause: error });
  } finally {
    clearInterval(progress);
    clearInterval(watchdog);
  }
}
