import { once } from "node:events";
import { request, Agent } from "node:http";
import { connect, type Socket } from "node:net";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { freePorts } from "#/test/support/network/free-ports.ts";
import { serviceManager } from "#/test/support/processes/service-manager.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import { createCluster, createServer, startServer } from "#/test/support/members/start-members.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";

const KVORUM = serverBinary("source-3.7").command;

/**
 * Returns the HTTP status of a request to a port or a Unix socket. Retries, because the member may still be starting.
 */
function fetchStatus(path: string, options: { readonly port?: number; readonly socketPath?: string }, agent?: Agent) {
  const ask = () =>
    new Promise<number | undefined>((resolve, reject) => {
      const probe = request({ host: "127.0.0.1", path, agent: agent ?? false, ...options }, (response) => {
        response.resume().on("end", () => resolve(response.statusCode));
      });
      probe.on("error", reject).end();
    });
  return waitUntil(`a response for ${path}`, ask);
}

function portOf(url: string): number {
  return Number(new URL(url).port);
}

describe("a member", () => {
  test("serves /livez and /metrics on its metrics URL without a quorum, and fails /readyz", async () => {
    const [metrics = 0] = await freePorts(1);
    const cluster = await createCluster({ binary: serverBinary("source-3.7"), size: 2 });
    cluster.member(0).start(`--listen-metrics-urls=http://127.0.0.1:${String(metrics)}`);
    const statuses: unknown[] = [];
    for (const path of ["/livez", "/metrics", "/readyz"]) statuses.push(await fetchStatus(path, { port: metrics }));
    expect(statuses).toEqual([200, 200, 503]);
  });

  test("keeps serving when clients open more connections than its file limit allows", async () => {
    const member = await startServer(["sh", "-c", 'ulimit -n 400 && exec "$@"', "sh", ...KVORUM], tempFolder());
    const [client, peer] = [portOf(member.clientUrl), portOf(member.peerUrl)];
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
    expect(member.isRunning).toBe(true);
    for (const socket of sockets) socket.destroy();
    agent.destroy();
    expect(await fetchStatus("/health", port)).toBe(200);
  });

  test("notifies systemd that it is ready once it serves", async () => {
    const address = join(tempFolder(), "notify");
    const nextNotification = await serviceManager(address);
    const member = await createServer(["env", `NOTIFY_SOCKET=${address}`, ...KVORUM], tempFolder());
    member.start();
    expect(await nextNotification()).toBe("READY=1");
    expect(await fetchStatus("/health", { port: portOf(member.clientUrl) })).toBe(200);
  });

  test("reuses its Unix socket after it was killed, and survives SIGHUP only under nohup", async () => {
    const [dataDir, socketPath] = [tempFolder(), join(tempFolder(), "etcd.sock")];
    const start = async (...variables: readonly string[]) => {
      const flags = [`--listen-client-urls=unix://${socketPath}`];
      const member = await startServer(["env", ...variables, ...KVORUM], dataDir, flags);
      await expect.poll(() => fetchStatus("/health", { socketPath })).toBe(200);
      return member;
    };
    await (await start()).kill();
    const second = await start("KVORUM_SIGHUP=ignored");
    second.signal("SIGHUP");
    const agent = new Agent({ keepAlive: true });
    expect(await fetchStatus("/health", { socketPath }, agent)).toBe(200);
    agent.destroy();
    await second.stop();
    expect(second.exit).toBe("SIGTERM");
    const third = await start("KVORUM_SIGHUP=default");
    third.signal("SIGHUP");
    await third.ended();
    expect(third.exit).toBe("SIGHUP");
  });
});
