import { expect, onTestFinished, test } from "vitest";
import { Client } from "#/server/client/client.ts";
import { bytes } from "#/test/support/clients/etcd-client.ts";
import { TcpProxy, type ProxiedConnection } from "#/test/support/network/tcp-proxy.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";
import { startEtcd } from "#/test/support/members/start-members.ts";
import { startProxy } from "#/test/support/members/running-proxy.ts";
import { openWatchStream } from "./watch-stream.ts";

test("the proxy's watches, lease renewals and calls survive lost connections to the cluster, and no event is lost or duplicated", async () => {
  const member = await startEtcd(tempFolder());
  const connections = new Set<ProxiedConnection>();
  const tcpProxy = await TcpProxy.start(Number(new URL(member.clientUrl).port), (connection) =>
    connections.add(connection),
  );
  onTestFinished(() => tcpProxy.stop());
  const { client } = await startProxy("kvorum", "grpc-proxy", [`127.0.0.1:${String(tcpProxy.port)}`]);
  const direct = new Client({ endpoints: [member.clientUrl] });
  onTestFinished(() => direct.close());
  await client.lease.leaseGrant({ ID: 7n, TTL: 60n });
  const renewals = client.lease.leaseKeepAlive();
  const responses = renewals[Symbol.asyncIterator]();
  const [first, second] = [openWatchStream(client), openWatchStream(client)];
  for (const stream of [first, second]) {
    await stream.create({ key: bytes("k") });
    await stream.waitFor({ responses: 1 });
  }
  const values: string[] = [];
  for (let round = 0; round < 4; round++) {
    for (let write = 0; write < 3; write++) {
      values.push(`${String(round)}.${String(write)}`);
      await direct.kv.put({ key: bytes("k"), value: bytes(values.at(-1)!) });
    }
    for (const connection of connections) connection.cut();
    connections.clear();
    await renewals.send({ ID: 7n });
    expect((await responses.next()).value).toMatchObject({ ID: 7n, TTL: 60n });
    await client.kv.range({ key: bytes("k") });
  }
  for (const stream of [first, second]) {
    await stream.waitFor({ events: values.length });
    const watchedValues = JSON.stringify(stream.summarize()).match(/(?<="value":")\d\.\d/g);
    // The watchers did not request previous values, so each value appears only once.
    expect(watchedValues).toEqual(values);
  }
  renewals.cancel();
});
