import { useNativeCrc32c } from "../../../server/storage/checksums/native-crc32c.ts";
import { nodeClock } from "../../../server/lib/system/node-clock.ts";
import type { JobResult } from "../../types/jobs/job-result.ts";
import { toJobError } from "./job-error.ts";
import { failedResult, finishJob, type JobEnvironment } from "./job-result.ts";
import { createJobDependencies, type JobDependencies } from "./job-dependencies.ts";
import type { ObjectStore } from "../store/object-store.ts";
import { openStore, type StoreFlags } from "../store/open-store.ts";
import { StallWatchdog } from "./stall-watchdog.ts";
import { serveProgress } from "./serve-progress.ts";

/**
 * The work of a command. It calls `open` only when it needs the store, so that the store cannot delay a result that
 * does not depend on it.
 */
export type Job = (open: () => Promise<ObjectStore>, dependencies: JobDependencies) => Promise<JobResult>;

/**
 * Runs a command to completion and returns the exit code. Its result or failure becomes the last line of the log and
 * the container's termination message.
 */
export async function runJob(flags: StoreFlags, environment: JobEnvironment, job: Job): Promise<number> {
  useNativeCrc32c();
  const dependencies = { ...createJobDependencies(environment.log), spaceLimitBytes: environment.spaceLimitBytes };
  const finish = (result: JobResult): Promise<number> => finishJob(dependencies.disk, environment, result);
  const watchdog = new StallWatchdog(dependencies, nodeClock, (error) => {
    // Exit explicitly, because the stalled work cannot be canceled and would keep the process alive.
    void finish(failedResult(error)).then((exitCode) => process.exit(exitCode));
  });
  using _ = serveProgress(environment, () => watchdog.progress);
  return await finish(await executeJob(flags, watchdog.dependencies, job).finally(() => watchdog.stop()));
}

async function executeJob(flags: StoreFlags, dependencies: JobDependencies, job: Job): Promise<JobResult> {
  const openStores: ObjectStore[] = [];
  const open = async (): Promise<ObjectStore> => {
    const store = await openStore(flags, dependencies);
    openStores.push(store);
    return store;
  };
  try {
    return await job(open, dependencies);
  } catch (error) {
    const failure = toJobError(error);
    // This is a bug, and the stack trace is the only way to locate it.
    if (failure.code === "Unexpected" && error instanceof Error) dependencies.log(error.stack ?? error.message);
    return failedResult(failure);
  } finally {
    for (const store of openStores) store.close();
  }
}
