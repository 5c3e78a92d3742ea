import { connect, createServer, type AddressInfo, type Socket } from "node:net";
import { expect, onTestFinished, test } from "vitest";
import { Client } from "#/server/client/client.ts";
import { KeySpace } from "#/server/client/key-space.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";
import { startProxy } from "#/test/support/members/running-proxy.ts";
import { startEtcd } from "#/test/support/members/start-members.ts";

/**
 * Starts a proxy that acts like a Service. After `losePower`, its open connections go silent, and so does the next new
 * one, as if the dead member were still among the endpoints.
 */
async function startService(port: number): Promise<{ readonly address: string; readonly losePower: () => void }> {
  const sockets: Socket[] = [];
  let isNextSilent = false;
  const server = createServer((client) => {
    const member = isNextSilent ? undefined : connect(port, "127.0.0.1");
    isNextSilent = false;
    for (const socket of member ? [client, member] : [client]) sockets.push(socket.on("error", () => undefined));
    if (member) client.pipe(member).pipe(client);
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  onTestFinished(() => {
    server.close();
    for (const socket of sockets) socket.destroy();
  });
  const losePower = (): void => {
    isNextSilent = true;
    for (const socket of sockets) socket.unpipe();
  };
  return { address: `127.0.0.1:${String((server.address() as AddressInfo).port)}`, losePower };
}

function connectTo(address: string): Client {
  const client = new Client({ endpoints: [address] });
  onTestFinished(() => client.close());
  return client;
}

test("with their defaults, the client and the gRPC proxy resume watches and writes within 60 s after a member goes silent", async () => {
  const member = await startEtcd(tempFolder());
  const port = Number(new URL(member.clientUrl).port);
  const services = [await startService(port), await startService(port), await startService(port)] as const;
  const proxy = await startProxy("kvorum", "grpc-proxy", [services[0].address]);
  const watchers = [proxy.client, connectTo(services[1].address)];
  const [direct, writer] = [new KeySpace(connectTo(member.clientUrl)), new KeySpace(connectTo(services[2].address))];
  const abort = new AbortController();
  onTestFinished(() => abort.abort());
  const seen = watchers.map(() => [] as number[]);
  const watching = watchers.map(async (client, index) => {
    for await (const _ of new KeySpace(client).watch({ key: "k", fromRevision: 1, signal: abort.signal })) {
      if (seen[index]?.push(1) === 2) return;
    }
  });
  await writer.put("k", "before");
  await expect.poll(() => seen.map(({ length }) => length), { timeout: 20_000 }).toEqual([1, 1]);

  for (const service of services) service.losePower();
  await direct.put("k", "after");
  const isWritten = (): Promise<boolean> => writer.put("other", "after").then(Boolean, () => false);
  await Promise.all([
    expect.poll(isWritten, { timeout: 60_000 }).toBe(true),
    expect.poll(() => seen.map(({ length }) => length), { timeout: 60_000 }).toEqual([2, 2]),
  ]);
  await Promise.all(watching);
});
