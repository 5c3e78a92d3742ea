import { spawn, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { NODE_FLAGS } from "./launcher.ts";

const READY_MESSAGE = "ready to serve client requests";
const TIMEOUT_MS = 60_000;
/** Unix sockets in the members' working directory, so that the build needs no free port. */
const PEER_URLS = { a: "unix://localhost:1", b: "unix://localhost:2" } as const;
const CLIENT_URLS = { a: "unix://localhost:3", b: "unix://localhost:4" } as const;

/**
 * Runs `etcd`, and saves its bytecode when the parent process sends a message. The bytecode is valid only under the V8
 * flags in effect at startup, so the script prevents `lib/v8/tune-collector` from setting any. The process exits if
 * the build is interrupted.
 */
const WARM_UP_SCRIPT = `
  require("node:v8").setFlagsFromString = globalThis.gc = () => {};
  const folder = process.argv[1];
  const program = new (require(folder + "/compiled-program.js").CompiledProgram)(folder);
  process.on("message", () => {
    program.save();
    process.send("saved");
  });
  process.on("disconnect", () => {
    require("node:fs").rmSync(process.cwd(), { recursive: true, force: true, maxRetries: 3 });
    process.kill(process.pid, "SIGKILL");
  });
  program.require("./etcd.js");`;

/**
 * Saves V8 bytecode for a member's startup code, next to the bundled server (see `lib/v8/compiled-program`). To
 * exercise that code, two members bootstrap a cluster, and one of them is killed and restarted.
 */
export async function compileAhead(programFolder: string): Promise<void> {
  const cwd = mkdtempSync(join(tmpdir(), "kvorum-build-"));
  // Errors of member b are ignored. If it fails to start, member a never becomes ready, and the log of member a shows
  // why.
  const peer = startMember("b", programFolder, cwd).on("error", () => {});
  try {
    for (let start = 0; start < 2; start++) {
      const member = startMember("a", programFolder, cwd);
      try {
        await saveWhenReady(member);
      } finally {
        await kill(member);
      }
    }
  } finally {
    await kill(peer);
    rmSync(cwd, { recursive: true, force: true });
  }
}

function startMember(name: keyof typeof PEER_URLS, programFolder: string, cwd: string): ChildProcess {
  const flags = [
    `--name=${name}`,
    `--initial-cluster=a=${PEER_URLS.a},b=${PEER_URLS.b}`,
    `--listen-peer-urls=${PEER_URLS[name]}`,
    `--initial-advertise-peer-urls=${PEER_URLS[name]}`,
    `--listen-client-urls=${CLIENT_URLS[name]}`,
    `--advertise-client-urls=${CLIENT_URLS[name]}`,
    "--heartbeat-interval=20",
    "--election-timeout=200",
  ];
  // The environment is empty, because the caller's ETCD_* and NODE_OPTIONS are not meant for these members.
  return spawn(process.execPath, [...NODE_FLAGS, "--eval", WARM_UP_SCRIPT, programFolder, ...flags], {
    cwd,
    env: {},
    stdio: ["ignore", "ignore", name === "a" ? "pipe" : "ignore", "ipc"],
    timeout: TIMEOUT_MS,
    killSignal: "SIGKILL",
  });
}

function saveWhenReady(member: ChildProcess): Promise<void> {
  return new Promise((resolve, reject) => {
    let log = "";
    member.stderr?.setEncoding("utf8").on("data", (text: string) => {
      const wasReady = log.includes(READY_MESSAGE);
      log += text;
      if (!wasReady && log.includes(READY_MESSAGE)) member.send("save");
    });
    member.on("message", () => resolve());
    member.on("error", reject);
    member.on("close", () => reject(new Error(`a member of the new build did not start:\n${log.slice(-2000)}`)));
  });
}

async function kill(member: ChildProcess): Promise<void> {
  if (member.kill("SIGKILL")) await once(member, "exit");
}
