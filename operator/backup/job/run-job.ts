import { useNativeCrc32c } from "../../../server/host/native-crc32c.ts";
import { nodeClock } from "../../../server/host/node-clock.ts";
import type { JobResult } from "../../types/jobs/job-result.ts";
import { toJobError } from "./job-error.ts";
import { failedResult, finishJob, type JobEnvironment } from "./job-result.ts";
import { createJobDependencies, type JobDependencies } from "./job-dependencies.ts";
import type { ObjectStore } from "../store/object-store.ts";
import { openStore, type StoreFlags } from "../store/open-store.ts";
import { StallWatchdog } from "./stall-watchdog.ts";

/** The work of a command. It opens its store when it needs it: what can be known without it is not held up by it. */
export type Job = (open: () => Promise<ObjectStore>, dependencies: JobDependencies) => Promise<JobResult>;

/**
 * Runs a command to its end: its result, or the failure that it came to, is the last line of the log and the container's
 * last words. Resolves with the exit code.
 */
export async function runJob(flags: StoreFlags, environment: JobEnvironment, job: Job): Promise<number> {
  useNativeCrc32c();
  const dependencies = createJobDependencies(environment.log);
  const finish = (result: JobResult): Promise<number> => finishJob(dependencies.disk, environment, result);
  const watch = new StallWatchdog(dependencies, nodeClock, (error) => {
    // The stalled work cannot be canceled, and would keep the process alive.
    void finish(failedResult(error)).then((exitCode) => process.exit(exitCode));
  });
  return finish(await executeJob(flags, watch.dependencies, job).finally(() => watch.stop()));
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
    // A bug: its stack is all that there is to find it by.
    if (failure.code === "Unexpected" && error instanceof Error) dependencies.log(error.stack ?? error.message);
    return failedResult(failure);
  } finally {
    for (const store of openStores) store.close();
  }
}
