import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { delimiter, join } from "node:path";
import { promisify } from "node:util";
import { expect, onTestFinished } from "vitest";
import { repositoryRoot } from "#/tools/repository-root.ts";
import { freePorts } from "../network/free-ports.ts";
import { tempFolder } from "../harness/temp-folder.ts";

/**
 * Returns the environment of a user's shell, with `folders` at the front of the PATH. It omits npm's variables, except
 * for the registry and the CA file, and removes the pinned Node from the PATH.
 */
export function userEnvironment(...folders: readonly string[]): NodeJS.ProcessEnv {
  const inherited = Object.entries(process.env).filter(
    ([name]) => !/^(npm_(?!config_(registry|cafile)$)|INIT_CWD$|NODE$)/.test(name),
  );
  const path = (process.env["PATH"] ?? "").split(delimiter).filter((folder) => !folder.endsWith("node_modules/.bin"));
  return { ...Object.fromEntries(inherited), PATH: [...folders, ...path].join(delimiter) };
}

/** Runs a command line in a user's shell. Rejects with the output if the command fails. */
export function runInShell(line: string, cwd: string, env = userEnvironment()) {
  return promisify(execFile)("sh", ["-ec", line], { cwd, env, maxBuffer: 1 << 26 });
}

/** Packs this checkout's build and returns the path of the tarball. */
export async function packKvorum(): Promise<string> {
  const folder = tempFolder();
  const { stdout } = await runInShell(`npm pack --ignore-scripts --pack-destination '${folder}'`, repositoryRoot);
  return join(folder, stdout.trim().split("\n").at(-1)!);
}

/**
 * Creates a project outside the checkout and installs Kvorum as its dependency. Returns its folder and npm's warnings.
 */
export async function installInNewProject(source: string, flags = "") {
  const folder = tempFolder();
  writeFileSync(join(folder, "package.json"), JSON.stringify({ scripts: { which: "command -v node" } }));
  const { stderr } = await runInShell(`npm install --no-audit --no-fund ${flags} '${source}'`, folder);
  return { folder, warnings: stderr };
}

/** Starts `kvorum dev` and waits until it has printed its suggested commands, which are returned as `lines`. */
export async function startDev(command: readonly string[], env = userEnvironment()) {
  const port = await findFreePortRange();
  const child = spawn(command[0]!, [...command.slice(1), "dev", `--port=${String(port)}`], { env });
  const exited = once(child, "exit");
  onTestFinished(async () => {
    child.kill("SIGINT");
    await exited;
  });
  let output = "";
  for (const stream of [child.stdout, child.stderr]) stream.on("data", (data) => (output += String(data)));
  await expect.poll(() => child.exitCode !== null || output.includes("Ctrl-C"), { timeout: 240_000 }).toBe(true);
  expect(output).toContain("3 members are ready");
  return {
    child,
    exited,
    port,
    output,
    folder: /data in (.+)/.exec(output)![1]!,
    lines: output.match(/^ {2}\S.*$/gm)!.join("\n"),
  };
}

/** Runs the commands that `kvorum dev` suggests, from another folder, and checks their output. */
export async function expectDevToWork(command: readonly string[], env = userEnvironment()) {
  const dev = await startDev(command, env);
  const { stdout } = await runInShell(dev.lines, "/", env);
  expect(stdout).toMatch(/^OK\ngreeting\nhello\nENDPOINT /);
  expect(stdout.match(/ (leader|follower) /g)).toHaveLength(3);
  return dev;
}

/** Returns the first of 22 consecutive free ports. */
async function findFreePortRange(): Promise<number> {
  for (;;) {
    const ports = await freePorts(22);
    if (ports[21] === ports[0]! + 21) return ports[0]!;
  }
}
