import { join } from "node:path";
import { atEnd } from "../harness/lifetime.ts";
import { tempFolder } from "../harness/temp-folder.ts";
import { LoggedProcess } from "./logged-process.ts";

/** Starts a command that runs until the end of the test or fixture. `env` replaces the harness's environment. */
export function startProcess(command: readonly string[], env?: NodeJS.ProcessEnv): LoggedProcess {
  const program = new LoggedProcess({ name: command.join(" "), command, logPath: join(tempFolder(), "log"), env });
  atEnd(() => program.kill());
  program.start();
  return program;
}
