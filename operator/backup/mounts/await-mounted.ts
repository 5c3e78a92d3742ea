import type { JobDependencies } from "../job/job-dependencies.ts";

/** Kubelet looks about once a minute for what a pod began without. With its retries a Job waits for ten minutes. */
const TIMEOUT_MS = 120_000;
const POLL_MS = 5000;

/** What a Secret or ConfigMap holds, which may be made a little later than what names it; undefined if it does not come. */
export async function awaitMounted<T>(
  { pause, log }: Pick<JobDependencies, "pause" | "log">,
  file: string,
  read: () => Promise<T | undefined>,
): Promise<T | undefined> {
  for (let waitedMs = 0; ; waitedMs += POLL_MS) {
    const content = await read();
    if (content !== undefined || waitedMs >= TIMEOUT_MS) return content;
    if (waitedMs === 0) log(`waiting for ${file}: its Secret or ConfigMap does not exist yet`);
    await pause(POLL_MS);
  }
}
