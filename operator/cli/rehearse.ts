import { existsSync } from "node:fs";
import { dirname, join } from "node:path";
import type { Command } from "commander";
import type { RehearseOptions } from "../backup/restore/rehearse.ts";
import type { JobEnvironment } from "../backup/job/job-result.ts";
import { PORTS } from "../types/names.ts";
import { runJobCommand } from "./store-flags.ts";
import type { Terminal } from "./terminal.ts";

type ParsedFlags = Omit<RehearseOptions, "programFolder" | "serverFlags">;

/**
 * Adds `kvorum-operator rehearse`, which runs a rehearsal: a test restore of a backup in a throwaway Job. The Job runs
 * this command after it has fetched the snapshot.
 */
export function addRehearseCommand(program: Command, terminal: Terminal): void {
  program
    .command("rehearse")
    .description("restore a fetched snapshot, compare its hash, and start a member on it")
    .argument("[server-flags...]", "flags of the member, after --")
    .requiredOption("--store <url>", "file:// URL of the directory with the snapshot")
    .requiredOption("--key <key>", "key of the snapshot")
    .requiredOption("--data-dir <dir>", "empty directory for the data")
    .requiredOption("--revision <number>", "revision of the backup", Number)
    .requiredOption("--hash-kv <number>", "HashKV of the backup", Number)
    .option("--client-port <port>", "loopback port for the member's clients", Number, PORTS.client)
    .option("--peer-port <port>", "loopback port for the member's peers", Number, PORTS.peer)
    .option("--result-file <file>", "file that receives the result (default: the container's termination message)")
    .action(async (serverFlags: readonly string[], flags: ParsedFlags) => {
      const programFolder = findProgramFolder();
      await runJobCommand(runRehearsal, { ...flags, programFolder, serverFlags }, terminal);
    });
}

/**
 * Finds `dist/bin` by searching upward from the running script. The image starts a program in that directory, but the
 * npm package starts a bundle in another directory of `dist`.
 */
function findProgramFolder(): string {
  for (let folder = dirname(process.argv[1] ?? ""); folder !== dirname(folder); folder = dirname(folder))
    if (existsSync(join(folder, "bin/etcdutl"))) return join(folder, "bin");
  throw new Error('Kvorum\'s programs were not found: run "npm run build", and start dist/bin/kvorum-operator');
}

async function runRehearsal(options: RehearseOptions, environment: JobEnvironment): Promise<number> {
  const { rehearse } = await import("../backup/restore/rehearse.ts");
  const { toJobError } = await import("../backup/job/job-error.ts");
  const { failedResult, finishJob } = await import("../backup/job/job-result.ts");
  const { createJobDependencies } = await import("../backup/job/job-dependencies.ts");
  const result = await rehearse(options, environment.log).then(
    (outcome) => ({ ok: true, command: "rehearse", ...outcome }) as const,
    (error: unknown) => failedResult(toJobError(error)),
  );
  return finishJob(createJobDependencies(environment.log).disk, environment, result);
}
