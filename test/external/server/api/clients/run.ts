import { spawn, spawnSync } from "node:child_process";
import { serverOption, suiteCommand } from "#/test/support/harness/suite-command.ts";
import { Verdicts } from "#/test/support/harness/verdicts.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import { programCacheFolder, CLIENT_PROGRAMS, type ClientProgram } from "./client-programs.ts";
import { runRustSuite } from "./rust-suite.ts";
import { startSecuredCluster, type SecuredCluster } from "./secured-cluster.ts";

/** `npm run verify -- clients` runs third-party clients against three members with TLS and auth. */
const CHECKS_TIMEOUT_MS = 180_000;

const options = suiteCommand(
  "clients",
  `Runs the clients of test/external/server/api/clients against three members with TLS and auth, and prints one line per feature.
Their dependencies are downloaded and built once, and kept in the user's cache folder.`,
)
  .addOption(serverOption())
  .option("--only <language>", "go, java, python, rust or node", "")
  .option("--allow-missing", "report a language whose tools are missing without counting it as failed")
  .option("--suites", "also run the Rust client's own tests, which need port 2379")
  .option("--verbose", "also show the clients' logs")
  .parse()
  .opts();

const verdicts = new Verdicts();
await verdicts.conclude(main);

async function main(): Promise<void> {
  const programs = CLIENT_PROGRAMS.filter(({ name }) => name.startsWith(options.only));
  const built = programs.filter(tryBuild);
  if (built.length > 0) {
    const cluster = await startSecuredCluster(serverBinary(options.server));
    try {
      for (const program of built) await runChecks(program, cluster);
    } finally {
      await cluster.destroy();
    }
  }
  const rust = built.find(({ name }) => name.startsWith("rust"));
  if (options.suites && rust !== undefined)
    await runRustSuite(serverBinary(options.server), programCacheFolder(rust), verdicts);
}

/**
 * Builds a program and returns whether its checks can run. If they cannot, prints the reason and counts a failure,
 * unless `--allow-missing` excuses it.
 */
function tryBuild(program: ClientProgram): boolean {
  const missing = program.requiredCommands.filter(
    (command) => spawnSync("sh", ["-c", `command -v ${command}`]).status !== 0,
  );
  if (missing.length > 0) {
    const problem = `${program.name}: ${missing.join(" and ")} not found on this machine`;
    if (options.allowMissing) verdicts.report(problem);
    else verdicts.check(false, problem);
    return false;
  }
  const startMs = performance.now();
  try {
    program.build(programCacheFolder(program));
    console.log(`built ${program.name} in ${((performance.now() - startMs) / 1000).toFixed(0)} s`);
    return true;
  } catch (error) {
    return verdicts.check(false, `${program.name}: ${error instanceof Error ? error.message : String(error)}`);
  }
}

async function runChecks(program: ClientProgram, cluster: SecuredCluster): Promise<void> {
  const cache = programCacheFolder(program);
  const [command, ...args] = program.command(cache);
  const { CHECK_MODULES = "" } = program.environment?.(cache) ?? {};
  const child = spawn(command, args, {
    stdio: ["ignore", "pipe", options.verbose ? "inherit" : "ignore"],
    timeout: CHECKS_TIMEOUT_MS,
    env: {
      ...process.env,
      CHECK_MODULES,
      CHECK_ENDPOINTS: cluster.endpoints.join(","),
      CHECK_CA: cluster.caFile,
      CHECK_USER: cluster.user,
      CHECK_PASSWORD: cluster.password,
      CHECK_PREFIX: `${cluster.prefix}${program.name.split(" ")[0] ?? ""}/`,
    },
  });
  const exited = new Promise<number | NodeJS.Signals | null>((resolve) => {
    child.once("close", (code, signal) => resolve(code ?? signal));
    child.once("error", (error) => {
      console.log(String(error));
      resolve(1);
    });
  });
  let text = "";
  child.stdout.setEncoding("utf8");
  for await (const chunk of child.stdout as AsyncIterable<string>) text += chunk;
  const lines = text.split("\n").filter((line) => line !== "");
  for (const line of lines) verdicts.check(line.startsWith("ok "), `${program.name}: ${line.slice(5)}`);
  const exitStatus = await exited;
  if (lines.length > 0 && exitStatus === 0) return;
  verdicts.check(false, `${program.name}: exited with ${String(exitStatus)} after ${String(lines.length)} checks`);
}
