import { existsSync, realpathSync } from "node:fs";
import { delimiter, join } from "node:path";
import { fileURLToPath } from "node:url";
import { shellQuote } from "./io/shell-quote.ts";

/** Whether this code runs from its TypeScript sources instead of from the build output in dist/lib/server. */
export const isRunFromSource = import.meta.url.endsWith(".ts");

/** Returns the program and arguments that start another instance of this `kvorum`. */
export function ownCommand(): readonly [program: string, ...args: string[]] {
  return isRunFromSource
    ? [process.execPath, fileURLToPath(new URL("./kvorum-main.ts", import.meta.url))]
    : [fileURLToPath(new URL("../../bin/kvorum", import.meta.url))];
}

/** Returns the command that a user types in another terminal to start this `kvorum`. */
export function commandForUser(): string {
  const command = ownCommand();
  // Ignore node_modules/.bin. npx and npm scripts add it to the PATH of their own processes, but another terminal does
  // not have it.
  const folders = (process.env["PATH"] ?? "")
    .split(delimiter)
    .filter((folder) => !folder.endsWith("node_modules/.bin"));
  const pathMatch = folders.map((folder) => join(folder, "kvorum")).find((path) => existsSync(path));
  if (pathMatch !== undefined && realpathSync(pathMatch) === command[0]) return "kvorum";
  return command.map(shellQuote).join(" ");
}
