import { execFile } from "node:child_process";
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";

/** Subcommands that etcd's own help does not list. */
const UNLISTED_COMMANDS = [
  ["etcd", "gateway"],
  ["etcd", "grpc-proxy"],
] as const;

/** Returns the commands of a built tree, their flags, and the server's defaults, as listed in their help output. */
export async function commandInterfaces(root: string): Promise<readonly string[]> {
  const programs = readdirSync(join(root, "dist/bin")).map((name) => [name]);
  return (await Promise.all([...programs, ...UNLISTED_COMMANDS].map((words) => commandLines(root, words)))).flat();
}

async function commandLines(root: string, words: readonly string[]): Promise<readonly string[]> {
  const [program = "", ...subcommand] = words;
  const { stdout } = await promisify(execFile)(join(root, "dist/bin", program), [...subcommand, "--help"]);
  const command = words.join(" ");
  const lines = [`command ${command}`];
  for (const [, short, long] of stdout.matchAll(/^(?: {2}| {6})(?:(-\w), )?(--[\w-]+)/gm)) {
    for (const flag of [short, long]) if (flag !== undefined) lines.push(`flag ${command} ${flag}`);
  }
  for (const [, flag, value] of stdout.matchAll(/^ {2}(--[\w-]+) ('.*')$/gm)) {
    lines.push(`default ${command} ${String(flag)} ${String(value)}`);
  }
  for (const [, gate] of stdout.matchAll(/^ {6}(\w+) \((?:alpha|beta)/gm)) lines.push(`feature-gate ${String(gate)}`);
  const listed = /^(?:Available )?Commands:\n((?: .*\n)+)/m.exec(stdout)?.[1] ?? "";
  for (const [, name = ""] of listed.matchAll(/^ {2}([a-z][\w-]*)/gm)) {
    if (name !== "help") lines.push(...(await commandLines(root, [...words, name])));
  }
  return lines;
}
