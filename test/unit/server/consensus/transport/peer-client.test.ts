import { once } from "node:events";
import { createServer } from "node:http";
import { Socket } from "node:net";
import { expect, onTestFinished, test, vi } from "vitest";
import { nodeClock } from "#/server/lib/system/node-clock.ts";
import { POLL_INTERVAL_MS } from "#/server/member/tasks/members/version-monitor.ts";
import { PeerClient } from "#/server/consensus/transport/peer-client.ts";
import { PEER_SERVER_OPTIONS } from "#/server/consensus/transport/peer-http.ts";
import { PROBE_INTERVAL_MS } from "#/server/consensus/transport/prober.ts";

test.each([
  ["Kvorum, which announces its timeout", PEER_SERVER_OPTIONS],
  ["etcd, which does not", { keepAliveTimeout: 0 }],
])("a connection to %s stays open between two polls, and closes before the peer closes it", async (_, options) => {
  const server = createServer(options, (_request, response) => response.end()).listen(0, "127.0.0.1");
  const client = new PeerClient({ clock: nodeClock, dialTimeoutMs: 60_000 });
  const connect = vi.spyOn(Socket.prototype, "connect");
  onTestFinished(() => {
    connect.mockRestore();
    client.close();
    server.close();
  });
  await once(server, "listening");
  const url = `http://127.0.0.1:${server.address().port}`;
  await client.call({ method: "GET", url, path: "/version", headers: {}, timeoutMs: 60_000 });
  await new Promise(setImmediate);
  const [{ timeout }] = connect.mock.contexts;
  expect(timeout).toBeGreaterThanOrEqual(Math.max(POLL_INTERVAL_MS, PROBE_INTERVAL_MS) + 500);
  expect(timeout).toBeLessThanOrEqual(PEER_SERVER_OPTIONS.keepAliveTimeout - 500);
});
