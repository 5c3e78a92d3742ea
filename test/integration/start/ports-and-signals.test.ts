import { spawn, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { request, Agent } from "node:http";
import { connect, type Socket } from "node:net";
import { join } from "node:path";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { freePorts } from "../../support/network/free-ports.ts";
import { serviceManager } from "../../support/processes/service-manager.ts";
import { tempFolder } from "../../support/harness/temp-folder.ts";

const MAIN = join(import.meta.dirname, "../../../server/cli/etcd-main.ts");

/** The number of attempts, 50 ms apart, before the test gives up on a member that hangs at startup. */
const MAX_TRIES = 1000;

/** Starts a member as a child process, which is killed when the test finishes. */
function start(flags: readonly string[], env: NodeJS.ProcessEnv = {}, openFilesMax = 4096): ChildProcess {
  const command = [process.execPath, "--no-warnings", MAIN, ...flags];
  const member = spawn("sh", ["-c", `ulimit -n ${String(openFilesMax)} && exec "$@"`, "sh", ...command], {
    stdio: ["ignore", "ignore", "pipe"],
    env: { ...process.env, ...env },
  });
  member.stderr.resume();
  onTestFinished(() => void member.kill("SIGKILL"));
  return member;
}

/**
 * Returns the HTTP status of a request to a port or a Unix socket. Retries, because the member may still be starting.
 */
async function fetchStatus(
  path: string,
  options: { readonly port?: number; readonly socketPath?: string },
  agent?: Agent,
) {
  for (let tries = 0; tries < MAX_TRIES; tries++) {
    const status = await new Promise<number | undefined>((resolve) => {
      const probe = request({ host: "127.0.0.1", path, agent: agent ?? false, ...options }, (response) => {
        response.resume().on("end", () => resolve(response.statusCode));
      });
      probe.on("error", () => resolve(undefined)).end();
    });
    if (status !== undefined) return status;
    await new Promise((resolve) => setTimeout(resolve, 50));
  }
  throw new Error(`no response for ${path}`);
}

describe("a member", () => {
  test("serves /livez and /metrics on its metrics URL without a quorum, and fails /readyz", async () => {
    const [client = 0, peer = 0, metrics = 0, absent = 0] = await freePorts(4);
    const peerUrl = `http://127.0.0.1:${String(peer)}`;
    start([
      "--name=a",
      `--data-dir=${tempFolder()}`,
      "--initial-cluster-state=new",
      `--listen-client-urls=http://127.0.0.1:${String(client)}`,
      `--advertise-client-urls=http://127.0.0.1:${String(client)}`,
      `--listen-peer-urls=${peerUrl}`,
      `--initial-advertise-peer-urls=${peerUrl}`,
      `--initial-cluster=a=${peerUrl},b=http://127.0.0.1:${String(absent)}`,
      `--listen-metrics-urls=http://127.0.0.1:${String(metrics)}`,
    ]);
    const statuses: unknown[] = [];
    for (const path of ["/livez", "/metrics", "/readyz"]) statuses.push(await fetchStatus(path, { port: metrics }));
    expect(statuses).toEqual([200, 200, 503]);
  });

  test("keeps serving when clients open more connections than its file limit allows", async () => {
    const [client = 0, peer = 0] = await freePorts(2);
    const peerUrl = `http://127.0.0.1:${String(peer)}`;
    const member = start(
      [
        `--data-dir=${tempFolder()}`,
        `--listen-client-urls=http://127.0.0.1:${String(client)}`,
        `--advertise-client-urls=http://127.0.0.1:${String(client)}`,
        `--listen-peer-urls=${peerUrl}`,
        `--initial-advertise-peer-urls=${peerUrl}`,
        `--initial-cluster=default=${peerUrl}`,
      ],
      {},
      400,
    );
    const agent = new Agent({ keepAlive: true, maxSockets: 1 });
    const port = { port: client };
    expect(await fetchStatus("/health", port, agent)).toBe(200);
    const sockets: Socket[] = [];
    for (const to of [client, peer]) {
      for (let i = 0; i < 400; i++) {
        const socket = connect(to, "127.0.0.1", () => socket.write("GET / HTTP/1.1\r\n")).on("error", () => undefined);
        sockets.push(socket);
        await once(socket, "connect");
      }
    }
    for (let i = 0; i < 20; i++) expect(await fetchStatus("/health", port, agent)).toBe(200);
    expect(member.exitCode).toBeNull();
    for (const socket of sockets) socket.destroy();
    agent.destroy();
    expect(await fetchStatus("/health", port)).toBe(200);
  });

  test("notifies systemd that it is ready once it serves", async () => {
    const address = join(tempFolder(), "notify");
    const nextNotification = await serviceManager(address);
    const [client = 0, peer = 0] = await freePorts(2);
    const peerUrl = `http://127.0.0.1:${String(peer)}`;
    const flags = [
      `--data-dir=${tempFolder()}`,
      `--listen-client-urls=http://127.0.0.1:${String(client)}`,
      `--advertise-client-urls=http://127.0.0.1:${String(client)}`,
      `--listen-peer-urls=${peerUrl}`,
      `--initial-advertise-peer-urls=${peerUrl}`,
      `--initial-cluster=default=${peerUrl}`,
    ];
    start(flags, { NOTIFY_SOCKET: address });
    expect(await nextNotification()).toBe("READY=1");
    expect(await fetchStatus("/health", { port: client })).toBe(200);
  });

  test("reuses its Unix socket after it was killed, and survives SIGHUP only under nohup", async () => {
    const folder = tempFolder();
    const [peer = 0] = await freePorts(1);
    const socketPath = join(folder, "etcd.sock");
    const peerUrl = `http://127.0.0.1:${String(peer)}`;
    const flags = [
      `--data-dir=${join(folder, "data")}`,
      `--listen-client-urls=unix://${socketPath}`,
      "--advertise-client-urls=http://127.0.0.1:1",
      `--listen-peer-urls=${peerUrl}`,
      `--initial-advertise-peer-urls=${peerUrl}`,
      `--initial-cluster=default=${peerUrl}`,
    ];
    // A member responds to probes before it has a leader, so wait for status 200.
    const waitUntilHealthy = (): Promise<void> =>
      vi.waitFor(async () => expect(await fetchStatus("/health", { socketPath })).toBe(200), { timeout: 10_000 });
    const first = start(flags);
    await waitUntilHealthy();
    first.kill("SIGKILL");
    await once(first, "exit");
    const second = start(flags, { KVORUM_SIGHUP: "ignored" });
    await waitUntilHealthy();
    second.kill("SIGHUP");
    const agent = new Agent({ keepAlive: true });
    expect(await fetchStatus("/health", { socketPath }, agent)).toBe(200);
    agent.destroy();
    second.kill("SIGTERM");
    expect(await once(second, "exit")).toEqual([null, "SIGTERM"]);
    const third = start(flags, { KVORUM_SIGHUP: "default" });
    await waitUntilHealthy();
    third.kill("SIGHUP");
    expect(await once(third, "exit")).toEqual([null, "SIGHUP"]);
  });
});
