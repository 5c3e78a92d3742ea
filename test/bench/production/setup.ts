import { spawnSync } from "node:child_process";
import { availableParallelism, cpus, loadavg, totalmem } from "node:os";
import { NEWER_ETCD } from "../../../tools/etcd-binaries.ts";
import { repositoryRoot } from "../../../tools/repository-root.ts";
import type { Contender, Options } from "./options.ts";

/** The command, the versions and the hardware, as rows of a table. Throws if a server cannot be started. */
export function describeSetup(args: readonly string[], options: Options): readonly (readonly [string, string])[] {
  const { keys, valueBytes, seconds, rounds, contenders } = options;
  const words = args.map((arg) => (/^[\w./=,-]+$/.test(arg) ? arg : `'${arg}'`));
  const memory = `${(totalmem() / 1024 ** 3).toFixed(0)} GiB of memory`;
  const commit = spawnSync("git", ["describe", "--always", "--dirty"], { cwd: repositoryRoot, encoding: "utf8" });
  return [
    ["Command", `\`${["npm run bench -- production", ...words].join(" ").replaceAll("|", "\\|")}\``],
    ["Date", new Date().toISOString()],
    ["Checkout", commit.status === 0 ? commit.stdout.trim() : "unknown"],
    ["Store", `${keys.toLocaleString("en-US")} keys with values of ${valueBytes.toLocaleString("en-US")} bytes`],
    [
      "Method",
      `${String(seconds)} s per timed step, ${rounds === 1 ? "one round" : `medians of ${String(rounds)} rounds`}`,
    ],
    ...contenders.map((contender) => [contender.label, describeServer(contender)] as const),
    ["Client", `etcd's Go client ${NEWER_ETCD}, on the same cores`],
    ["Hardware", `${cpus()[0]?.model ?? "unknown"}, ${String(availableParallelism())} cores, ${memory}`],
    ["Load average before the run", (loadavg()[0] ?? 0).toFixed(1)],
  ];
}

function describeServer({ binary, flags }: Contender): string {
  const [program, ...args] = binary.command;
  const { error, status, stdout, stderr } = spawnSync(program, [...args, "--version"], { encoding: "utf8" });
  if (status !== 0) throw new Error(`${program} --version failed: ${error?.message ?? stderr}`);
  return `\`${[binary.name, ...flags].join(" ")}\`: ${stdout.trim().replaceAll("\n", ", ")}`;
}
