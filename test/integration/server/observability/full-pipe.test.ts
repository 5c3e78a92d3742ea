import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { closeSync, constants, openSync, readFileSync, readSync, writeFileSync, writeSync } from "node:fs";
import { connect } from "node:net";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { expect, onTestFinished, test } from "vitest";
import { repositoryRoot } from "#/tools/repository-root.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";
import { freePorts } from "#/test/support/network/free-ports.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";

const ETCD = "server/cli/etcd-main.ts";
const OPERATOR = "operator/cli/main.ts";
/** A daemon's exit gives up on its log after two seconds. */
const LONGER_THAN_A_FLUSH_MS = 3000;

/** Starts a program whose standard output and standard error are a full pipe. */
function startOnFullPipe(args: readonly string[]) {
  const path = join(tempFolder(), "pipe");
  execFileSync("mkfifo", [path]);
  const pipe = openSync(path, constants.O_RDWR | constants.O_NONBLOCK);
  // The child may make its own descriptor block.
  const reader = openSync(path, constants.O_RDONLY | constants.O_NONBLOCK);
  writeSync(pipe, Buffer.alloc(2 ** 21));
  const child = spawn(process.execPath, ["--no-warnings", ...args], {
    cwd: repositoryRoot,
    stdio: ["ignore", pipe, pipe],
  });
  onTestFinished(() => {
    child.kill("SIGKILL");
    closeSync(pipe);
    closeSync(reader);
  });
  const readPipe = (): string => {
    const buffer = Buffer.alloc(2 ** 21);
    return buffer.toString("utf8", 0, readSync(reader, buffer)).replaceAll("\0", "");
  };
  const ended = () => waitUntil("the program ends", () => child.exitCode ?? child.signalCode ?? undefined);
  return { child, ended, readPipe };
}

function operatorArgs(address: string, unused: string): string[] {
  const kubeconfig = join(tempFolder(), "kubeconfig");
  const clusters = [{ name: "c", cluster: { server: `https://${unused}` } }];
  const contexts = [{ name: "x", context: { cluster: "c", user: "u" } }];
  const users = [{ name: "u", user: { token: "t" } }];
  writeFileSync(kubeconfig, JSON.stringify({ clusters, contexts, users, "current-context": "x" }));
  return [
    OPERATOR,
    "run",
    `--kubeconfig=${kubeconfig}`,
    "--image=kvorum:1",
    "--health-addr=0",
    `--metrics-addr=${address}`,
  ];
}

const proxyArgs = (name: string) => (address: string, unused: string) => [
  ETCD,
  name,
  "start",
  `--listen-addr=${address}`,
  `--endpoints=${unused}`,
];

const archiverArgs = (address: string, unused: string) => [
  OPERATOR,
  "archive",
  `--store=file://${tempFolder()}`,
  `--endpoint=http://${unused}`,
  "--period=1s",
  "--keep=1h",
  "--namespace=n",
  "--cluster=c",
  "--cluster-uid=u",
  "--cluster-id=1",
  `--port=${address.split(":")[1]}`,
];

test.each([
  ["the gateway", proxyArgs("gateway"), "SIGTERM"],
  ["the gRPC proxy", proxyArgs("grpc-proxy"), "SIGTERM"],
  ["the operator", operatorArgs, 0],
  ["the archiver", archiverArgs, 0],
])("%s starts and stops on a full pipe", async (_, args, ending) => {
  const [port = 0, unused] = await freePorts(2);
  const { child, ended } = startOnFullPipe(args(`127.0.0.1:${port}`, `127.0.0.1:${unused}`));
  await waitUntil("the program answers or closes a connection", async () => {
    const socket = connect(port, "127.0.0.1").resume();
    socket.write("GET /nothing HTTP/1.0\r\n\r\n");
    await once(socket, "connect");
    await new Promise((resolve) => socket.on("error", resolve).on("close", resolve));
    return true;
  });
  child.kill("SIGTERM");
  expect(await ended()).toBe(ending);
});

test("a Job's output waits for a reader that has paused, and its result file does not", async () => {
  const folder = tempFolder();
  const result = join(folder, "result");
  writeFileSync(result, "");
  const { ended, readPipe } = startOnFullPipe([
    OPERATOR,
    "backup-verify",
    `--store=file://${folder}`,
    "--key=none",
    `--result-file=${result}`,
  ]);
  await waitUntil("the Job has a result", () => readFileSync(result, "utf8").endsWith("\n"));
  await sleep(LONGER_THAN_A_FLUSH_MS);
  let output = "";
  await expect.poll(() => (output += readPipe()), { timeout: 10_000 }).toContain(readFileSync(result, "utf8"));
  expect(await ended()).toBe(2);
});

test("a Job finishes after its reader has gone", async () => {
  const args = [OPERATOR, "backup-verify", `--store=file://${tempFolder()}`, "--key=none"];
  const child = spawn(process.execPath, args, { cwd: repositoryRoot, stdio: ["ignore", "pipe", "ignore"] });
  child.stdout.destroy();
  expect(await once(child, "exit")).toEqual([2, null]);
});
