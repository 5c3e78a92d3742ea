import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { closeSync, constants, openSync, readFileSync, writeFileSync, writeSync } from "node:fs";
import { connect } from "node:net";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { repositoryRoot } from "../../../tools/repository-root.ts";
import { tempFolder } from "../../support/harness/temp-folder.ts";
import { freePorts } from "../../support/network/free-ports.ts";
import { waitUntil } from "../../support/time/wait-until.ts";

const ETCD = "server/cli/etcd-main.ts";
const OPERATOR = "operator/cli/main.ts";

/** Starts a program whose standard output and standard error are a full pipe. */
function startOnFullPipe(args: readonly string[]) {
  const path = join(tempFolder(), "pipe");
  execFileSync("mkfifo", [path]);
  const pipe = openSync(path, constants.O_RDWR | constants.O_NONBLOCK);
  writeSync(pipe, Buffer.alloc(2 ** 21));
  const child = spawn(process.execPath, ["--no-warnings", ...args], {
    cwd: repositoryRoot,
    stdio: ["ignore", pipe, pipe],
  });
  onTestFinished(() => {
    child.kill("SIGKILL");
    closeSync(pipe);
  });
  return { child, ended: () => waitUntil("the program ends", () => child.exitCode ?? child.signalCode ?? undefined) };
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

test.each([
  ["the gateway", proxyArgs("gateway"), "SIGTERM"],
  ["the gRPC proxy", proxyArgs("grpc-proxy"), "SIGTERM"],
  ["the operator", operatorArgs, 0],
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

test("a Job ends with its result on a full pipe", async () => {
  const folder = tempFolder();
  const result = join(folder, "result");
  writeFileSync(result, "");
  const { ended } = startOnFullPipe([
    OPERATOR,
    "backup-verify",
    `--store=file://${folder}`,
    "--key=none",
    `--result-file=${result}`,
  ]);
  expect(await ended()).toBe(2);
  expect(JSON.parse(readFileSync(result, "utf8"))).toMatchObject({ ok: false });
});
