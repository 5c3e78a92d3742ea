import { useNativeCrc32c } from "../../server/host/native-crc32c.ts";
import { nodeClock } from "../../server/host/node-clock.ts";
import type { JobResult } from "../types/job-result.ts";
import { jobErrorOf } from "./job-error.ts";
import { failedResult, finishJob, type JobEnvironment } from "./job-result.ts";
import { jobWorld, type JobWorld } from "./job-world.ts";
import type { ObjectStore } from "./object-store.ts";
import { openStore, type StoreFlags } from "./open-store.ts";
import { StallWatch } from "./stall-watch.ts";

/** The work of a command. It opens its store when it needs it: what can be known without it is not held up by it. */
export type Job = (open: () => Promise<ObjectStore>, world: JobWorld) => Promise<JobResult>;

/**
 * Runs a command to its end: its result, or the failure that it came to, is the last line of the log and the container's
 * last words. Resolves with the exit code.
 */
export async function runJob(flags: StoreFlags, environment: JobEnvironment, job: Job): Promise<number> {
  useNativeCrc32c();
  const world = jobWorld(environment.log);
  const finish = (result: JobResult): Promise<number> => finishJob(world.disk, environment, result);
  const watch = new StallWatch(world, nodeClock, (error) => {
    // The stalled work cannot be canceled, and would keep the process alive.
    void finish(failedResult(error)).then((exitCode) => process.exit(exitCode));
  });
  return finish(await resultOf(flags, watch.world, job).finally(() => watch.stop()));
}

async function resultOf(flags: StoreFlags, world: JobWorld, job: Job): Promise<JobResult> {
  const opened: ObjectStore[] = [];
  const open = async (): Promise<ObjectStore> => {
    const store = await openStore(flags, world);
    opened.push(store);
    return store;
  };
  try {
    return await job(open, world);
  } catch (error) {
    const failure = jobErrorOf(error);
    // A bug: its stack is all that there is to find it by.
    if (failure.code === "Unexpected" && error instanceof Error) world.log(error.stack ?? error.message);
    return failedResult(failure);
  } finally {
    for (const store of opened) store.close();
  }
}
