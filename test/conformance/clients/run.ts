import { spawn, spawnSync } from "node:child_process";
import { parseArgs } from "node:util";
import { SERVER_HELP, serverBinary } from "../../support/members/server-binary.ts";
import { programCacheFolder, CLIENT_PROGRAMS, type ClientProgram } from "./client-programs.ts";
import { runRustSuite } from "./rust-suite.ts";
import { startSecuredCluster, type SecuredCluster } from "./secured-cluster.ts";

/** `npm run suite -- clients` runs third-party clients against three members with TLS and auth. */
const CHECKS_TIMEOUT_MS = 180_000;

const { values: options } = parseArgs({
  options: {
    server: { type: "string", default: "kvorum" },
    only: { type: "string", default: "" },
    "allow-missing": { type: "boolean", default: false },
    suites: { type: "boolean", default: false },
    verbose: { type: "boolean", default: false },
    help: { type: "boolean", default: false },
  },
});

interface Counts {
  passed: number;
  failed: number;
}

if (options.help) {
  console.log(`npm run suite -- clients [--server NAME] [--only LANGUAGE] [--allow-missing] [--suites] [--verbose]

Runs the clients of test/conformance/clients against three members with TLS and auth, and prints one line per feature.
Their dependencies are downloaded and built once, and kept in the user's cache folder.
--server         ${SERVER_HELP}
--only           go, java, python, rust or node
--allow-missing  reports a language whose tools are missing without counting it as failed
--suites         also runs the Rust client's own tests, which need port 2379
--verbose        also shows the clients' logs`);
} else {
  process.exitCode = await main();
}

async function main(): Promise<number> {
  const programs = CLIENT_PROGRAMS.filter(({ name }) => name.startsWith(options.only));
  const counts: Counts = { passed: 0, failed: 0 };
  const built = programs.filter((program) => tryBuild(program, counts));
  if (built.length > 0) {
    const cluster = await startSecuredCluster(serverBinary(options.server));
    try {
      for (const program of built) await runChecks(program, cluster, counts);
    } finally {
      await cluster.destroy();
    }
  }
  const rust = built.find(({ name }) => name.startsWith("rust"));
  if (options.suites && rust !== undefined) {
    const suite = await runRustSuite(serverBinary(options.server), programCacheFolder(rust));
    counts.passed += suite.passed;
    counts.failed += suite.failed;
  }
  console.log(`${String(counts.passed)} passed, ${String(counts.failed)} failed`);
  return counts.failed === 0 && counts.passed > 0 ? 0 : 1;
}

/**
 * Builds a program and returns whether its checks can run. If they cannot, prints the reason and counts a failure,
 * unless `--allow-missing` excuses it.
 */
function tryBuild(program: ClientProgram, counts: Counts): boolean {
  const missing = program.requiredCommands.filter(
    (command) => spawnSync("sh", ["-c", `command -v ${command}`]).status !== 0,
  );
  if (missing.length > 0) {
    const isAllowed = options["allow-missing"];
    console.log(`${isAllowed ? "none" : "FAIL"} ${program.name}: ${missing.join(" and ")} not found on this machine`);
    if (!isAllowed) counts.failed++;
    return false;
  }
  const startMs = performance.now();
  try {
    program.build(programCacheFolder(program));
    console.log(`built ${program.name} in ${((performance.now() - startMs) / 1000).toFixed(0)} s`);
    return true;
  } catch (error) {
    console.log(`FAIL ${program.name}: ${error instanceof Error ? error.message : String(error)}`);
    counts.failed++;
    return false;
  }
}

async function runChecks(program: ClientProgram, cluster: SecuredCluster, counts: Counts): Promise<void> {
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
  for (const line of lines) console.log(`${line.slice(0, 4)} ${program.name}: ${line.slice(5)}`);
  const passed = lines.filter((line) => line.startsWith("ok ")).length;
  counts.passed += passed;
  counts.failed += lines.length - passed;
  const exitStatus = await exited;
  if (lines.length > 0 && exitStatus === 0) return;
  counts.failed++;
  console.log(`FAIL ${program.name}: exited with ${String(exitStatus)} after ${String(lines.length)} checks`);
}
