import { existsSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { CommandError } from "./command-error.ts";
import { isRunFromSource, commandForUser } from "./own-command.ts";

/** Implements `kvorum demo`. It replaces this process with the demo, which is a separate program (tools/demo.ts). */
export function startDemo(args: readonly string[]): void {
  const demo = fileURLToPath(new URL(isRunFromSource ? "../../tools/demo.ts" : "../tools/demo.js", import.meta.url));
  if (!existsSync(demo))
    throw new CommandError(
      "the container image does not include the demo: run it from the npm package or from a checkout",
    );
  process.execve?.(process.execPath, [process.execPath, demo, ...args], {
    ...process.env,
    KVORUM_COMMAND: commandForUser(),
  });
}
