import { existsSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { CommandError } from "./command-error.ts";
import { isRunFromSource, commandForUser } from "./own-command.ts";

/**
 * Implements `kvorum demo` and `kvorum path`. It replaces this process with the command's own program, tools/demo.ts or
 * tools/path.ts.
 */
export function startTool(name: "demo" | "path", args: readonly string[]): void {
  const file = isRunFromSource ? `../../tools/${name}.ts` : `../tools/${name}.js`;
  const program = fileURLToPath(new URL(file, import.meta.url));
  if (!existsSync(program))
    throw new CommandError(
      `the container image does not include the ${name} command: run it from the npm package or from a checkout`,
    );
  process.execve?.(process.execPath, [process.execPath, program, ...args], {
    ...process.env,
    KVORUM_COMMAND: commandForUser(),
  });
}
