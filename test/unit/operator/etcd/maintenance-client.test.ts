import { once } from "node:events";
import { createServer } from "node:net";
import { afterEach, expect, onTestFinished, test, vi } from "vitest";
import { maintenanceClient } from "#/operator/etcd/maintenance-client.ts";
import { Client } from "#/server/client/client.ts";

afterEach(() => void vi.unstubAllEnvs());

/** Starts a server that drops every connection, and returns its address. */
async function listen(onConnection) {
  const server = createServer((socket) => {
    onConnection();
    socket.destroy();
  });
  onTestFinished(() => void server.close());
  await once(server.listen(0, "127.0.0.1"), "listening");
  return `127.0.0.1:${server.address().port}`;
}

test.each([
  ["the operator's client", "member", maintenanceClient],
  ["a client with the default options", "proxy", (options) => new Client(options)],
])("with a proxy variable, %s connects to the %s", async (_, expected, createClient) => {
  const { promise: dialed, resolve } = Promise.withResolvers();
  const [member, proxy] = [await listen(() => resolve("member")), await listen(() => resolve("proxy"))];
  vi.stubEnv("grpc_proxy", `http://${proxy}`);
  vi.stubEnv("no_grpc_proxy", "");
  vi.stubEnv("no_proxy", "");
  // With this scheme, the client does not recognize the loopback address, for which it never uses a proxy.
  const client = createClient({ endpoints: [`ipv4:${member}`] });
  onTestFinished(() => client.close());
  client.maintenance.status({}).catch(() => undefined);
  expect(await dialed).toBe(expected);
});
