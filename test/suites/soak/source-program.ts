import { spawn, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { closeSync, openSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { repositoryRoot } from "../../../tools/repository-root.ts";
import { atEnd } from "../../support/harness/lifetime.ts";
import { waitUntil } from "../../support/time/wait-until.ts";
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

/** A process that `sampleProcess` can measure. */
export interface SourceProgram {
  readonly name: string;
  readonly pid: number;
  lastLog(): string;
}

const running = new Set<ChildProcess>();
process.on("exit", () => {
  for (const child of running) child.kill("SIGKILL");
});

/** Runs a command from source until the part ends. It inherits no variables, so it finds no credentials of this machine. */
export async function startSourceProgram(
  { folder, plantOptions }: SoakContext,
  { name, program, args, readyText, variables }: SourceCommand,
): Promise<SourceProgram> {
  const logPath = join(folder, `${name}.log`);
  const log = openSync(logPath, "a");
  const nodeArgs = ["--no-warnings", probeOption(folder), ...plantOptions, join(repositoryRoot, MAINS[program])];
  const env = { HOME: folder, AWS_EC2_METADATA_DISABLED: "true", ...variables };
  const child = spawn(process.execPath, [...nodeArgs, ...args], { stdio: ["ignore", log, log], env });
  closeSync(log);
  running.add(child);
  const exited = once(child, "exit").then(() => running.delete(child));
  atEnd(() => child.kill("SIGKILL") && exited);
  const readLog = (): string => readFileSync(logPath, "utf8");
  const lastLog = (): string => readLog().trimEnd().split("\n").slice(-10).join("\n");
  const hasSettled = (): boolean => !running.has(child) || readLog().includes(readyText);
  await waitUntil(`${name} is ready`, () => hasSettled() || undefined, { timeoutMs: 180_000 }).catch(
    (cause: unknown) => {
      throw new Error(`${name} has logged:\n${lastLog()}`, { cause });
    },
  );
  if (!running.has(child)) throw new Error(`${name} exited:\n${lastLog()}`);
  return { name, pid: child.pid ?? 0, lastLog };
}
