import type { Command } from "commander";
import { parseDuration } from "../../config/values/duration.ts";
import { CommandError } from "../command-error.ts";

/** How long a command of etcdutl waits for the lock of a data dir: its --timeout, where 0 is for ever. */
export function lockWaitMs(command: Command): number {
  const { timeout }: { timeout: string } = command.optsWithGlobals();
  const duration = parseDuration(timeout);
  if (duration.ok) return duration.value === 0 ? Infinity : duration.value;
  const value = JSON.stringify(timeout);
  throw new CommandError(`invalid argument ${value} for "--timeout" flag: time: invalid duration ${value}`);
}
