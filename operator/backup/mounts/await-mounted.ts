import type { JobDependencies } from "../job/job-dependencies.ts";

/**
 * How long one attempt of a Job waits for a mounted file. The kubelet checks about once a minute for a Secret or
 * ConfigMap that was missing when the pod started. Over all of its attempts, a Job waits for ten minutes.
 */
const TIMEOUT_MS = 120_000;
const POLL_MS = 5000;

/**
 * Polls `read` until it returns the content of a mounted Secret or ConfigMap, which may be created shortly after the
 * object that refers to it. Returns undefined on timeout.
 */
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
