import type { Command } from "commander";
import { parseDuration } from "../../process/config/values/duration.ts";
import { CommandError } from "../command-error.ts";

/**
 * Returns how long an etcdutl command waits for the lock on a data directory. The value comes from --timeout, where 0
 * means forever.
 */
export function lockWaitMs(command: Command): number {
  const { timeout }: { timeout: string } = command.optsWithGlobals();
  const duration = parseDuration(timeout);
  if (duration.ok) return duration.value === 0 ? Infinity : duration.value;
  const value = JSON.stringify(timeout);
  throw new CommandError(`invalid argument ${value} for "--timeout" flag: time: invalid duration ${value}`);
}
