import { join } from "node:path";
import { repositoryRoot } from "#/tools/repository-root.ts";
import { atEnd } from "#/test/support/harness/lifetime.ts";
import { LoggedProcess } from "#/test/support/processes/logged-process.ts";
import { probeOption } from "./process-sample.ts";
import type { SoakContext } from "./soak-part.ts";

const MAINS = { etcd: "server/cli/etcd-main.ts", "kvorum-operator": "operator/cli/main.ts" } as const;

/** A long-running command of Kvorum. */
export interface SourceCommand {
  readonly name: string;
  readonly program: keyof typeof MAINS;
  readonly args: readonly string[];
  /** The text that the command logs when it is ready. */
  readonly readyText: string;
  readonly variables?: Readonly<Record<string, string>>;
}

/** Runs a command from source until the part ends. It inherits no variables, so it finds no credentials of this machine. */
export async function startSourceProgram(
  { folder, plantOptions }: SoakContext,
  { name, program, args, readyText, variables }: SourceCommand,
): Promise<LoggedProcess> {
  const nodeArgs = ["--no-warnings", probeOption(folder), ...plantOptions, join(repositoryRoot, MAINS[program])];
  const env = { HOME: folder, AWS_EC2_METADATA_DISABLED: "true", ...variables };
  const command = [process.execPath, ...nodeArgs, ...args];
  const started = new LoggedProcess({ name, command, logPath: join(folder, `${name}.log`), env });
  atEnd(() => started.kill());
  started.start();
  await started.logged(readyText, 180_000);
  return started;
}
