import { spawnSync } from "node:child_process";
import { availableParallelism, cpus, loadavg, totalmem } from "node:os";
import { shellQuote } from "#/server/cli/io/shell-quote.ts";
import { NEWER_ETCD } from "#/tools/programs/etcd-binaries.ts";
import { repositoryRoot } from "#/tools/repository-root.ts";
import type { Contender } from "./contender.ts";

const GO_CLIENT = `etcd's Go client ${NEWER_ETCD}`;

/** The conditions of a benchmark run, as name and value pairs. */
export type Setup = readonly (readonly [name: string, value: string])[];

/** Returns the command, the versions and the hardware as table rows. Throws if a server cannot be started. */
export function describeSetup(
  contenders: readonly Contender[],
  workload: Setup,
  client: string = GO_CLIENT,
  command: string = "npm run bench --",
): Setup {
  const memory = `${(totalmem() / 1024 ** 3).toFixed(0)} GiB of memory`;
  const commit = spawnSync("git", ["describe", "--always", "--dirty"], { cwd: repositoryRoot, encoding: "utf8" });
  return [
    ["Command", `\`${[command, ...process.argv.slice(2).map(shellQuote)].join(" ").replaceAll("|", "\\|")}\``],
    ["Date", new Date().toISOString()],
    ["Checkout", commit.status === 0 ? commit.stdout.trim() : "unknown"],
    ...workload,
    ...contenders.map((contender) => [contender.label, describeServer(contender)] as const),
    ["Client", `${client}, on the same cores`],
    ["Hardware", `${cpus()[0]?.model ?? "unknown"}, ${String(availableParallelism())} cores, ${memory}`],
    ["Load average before the run", (loadavg()[0] ?? 0).toFixed(1)],
  ];
}

function describeServer({ binary, flags, memoryLimitMib }: Contender): string {
  const [program, ...args] = binary.command;
  const { error, status, stdout, stderr } = spawnSync(program, [...args, "--version"], { encoding: "utf8" });
  if (status !== 0) throw new Error(`${program} --version failed: ${error?.message ?? stderr}`);
  const limit = memoryLimitMib === undefined ? "" : `, limited to ${String(memoryLimitMib)} MiB`;
  return `\`${[binary.name, ...flags].join(" ")}\`${limit}: ${stdout.trim().replaceAll("\n", ", ")}`;
}
