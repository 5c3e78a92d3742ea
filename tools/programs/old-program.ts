import { spawnSync } from "node:child_process";

const TIMEOUT_MS = 20_000;

/** The oldest version of a program that works. */
export interface OldestVersion {
  /** The program, and the arguments with which it prints its version. */
  readonly command: readonly [program: string, ...args: string[]];
  readonly version: string;
  /** What older versions lack. */
  readonly feature: string;
}

/** Returns a sentence if the program is too old. A program that prints no version gets the benefit of the doubt. */
export function describeOldProgram(oldest: OldestVersion): string | undefined {
  const [program, ...args] = oldest.command;
  const { status, stdout } = spawnSync(program, args, { encoding: "utf8", timeout: TIMEOUT_MS });
  return status === 0 ? describeOldVersion(oldest, stdout) : undefined;
}

/** Like `describeOldProgram`, for the first version in a text. */
export function describeOldVersion({ command, version, feature }: OldestVersion, text: string): string | undefined {
  const [found] = /\d+\.\d+\.\d+/.exec(text) ?? [];
  if (found === undefined || found.localeCompare(version, "en", { numeric: true }) >= 0) return undefined;
  return `${command[0]} ${found} is too old, because ${feature} needs ${version} or newer`;
}
