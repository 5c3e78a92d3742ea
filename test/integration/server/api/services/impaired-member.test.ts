import { create } from "@bufbuild/protobuf";
import { expect, onTestFinished, test } from "vitest";
import { callUnary, methodCodec } from "#/server/client/calls.ts";
import { Client } from "#/server/client/client.ts";
import { Endpoints } from "#/server/client/endpoints.ts";
import { Health, HealthCheckResponse_ServingStatus as ServingStatus } from "#/server/lib/proto/gen/health_pb.js";
import { WatchRequestSchema } from "#/server/lib/proto/gen/rpc_pb.js";
import { bytes } from "#/test/support/clients/etcd-client.ts";
import { checkFigure } from "#/test/support/harness/check-figure.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import { startCluster } from "#/test/support/members/start-members.ts";

const WAIT = { timeout: 30_000, interval: 50 };
const GO_CLIENT = { "client-api-version": "3.7" };

/** Opens a watch, and returns a function that waits for its next response or error. */
async function openWatch(client: Client, metadata = {}) {
  const stream = client.watch.watch({ metadata });
  const createRequest = { case: "createRequest", value: { key: bytes("unchanged") } } as const;
  await stream.send(create(WatchRequestSchema, { requestUnion: createRequest }));
  const responses = stream[Symbol.asyncIterator]();
  await responses.next();
  return () => responses.next().catch((error: Error) => error.message);
}

test("a member without peers reports its impairment and sends clients away, until the peers return", async () => {
  const cluster = await startCluster({ binary: serverBinary("source"), size: 3 });
  const leader = await cluster.leader();
  const member = cluster.members.find((candidate) => candidate !== leader)!;
  const peers = cluster.members.filter((candidate) => candidate !== member);
  const options = { endpoints: [member.clientUrl] };
  const [client, endpoints] = [new Client(options), new Endpoints(options)];
  onTestFinished(() => void [client.close(), endpoints.close()]);
  const health = async () => (await callUnary(endpoints, methodCodec(Health.method.check), {}, {})).status;
  const get = (path: string) => fetch(member.clientUrl + path);
  const [nextOfGoWatch, nextOfOtherWatch] = [await openWatch(client, GO_CLIENT), await openWatch(client)];

  for (const peer of peers) peer.signal("SIGSTOP");
  expect(await nextOfGoWatch()).toMatchObject({ value: { events: [], canceled: false, header: { revision: 1n } } });
  expect(await nextOfGoWatch()).toMatch("this member is impaired");
  await member.logged("this member is impaired: it hears from no leader");
  const refused = client.kv.put({ key: bytes("refused") }, { metadata: GO_CLIENT });
  await expect(refused).rejects.toThrow(/^there is no connection available$/);
  expect((await client.kv.range({ key: bytes("refused"), serializable: true })).count).toBe(0n);
  expect(await (await get("/metrics")).text()).toContain('kvorum_impaired{cause="no-leader"} 1');
  expect([(await get("/readyz")).status, (await get("/livez")).status]).toEqual([503, 200]);
  expect(await health()).toBe(ServingStatus.NOT_SERVING);

  const repeated = client.kv.put({ key: bytes("repeated") }, { timeoutMs: 60_000 });
  for (const peer of peers) peer.signal("SIGCONT");
  await repeated;
  const { kvs } = await client.kv.range({ key: bytes("re"), rangeEnd: bytes("rf") }, { timeoutMs: 60_000 });
  expect(kvs.map(({ key, version }) => [Buffer.from(key).toString(), version])).toEqual([["repeated", 1n]]);
  await expect.poll(async () => [await health(), (await get("/readyz")).status], WAIT).toEqual([1, 200]);

  // The watch of a client that may not resume has survived all this. Only the member's stop ends it.
  const startMs = performance.now();
  await member.stop();
  checkFigure(performance.now() - startMs < 1000, "a member with an open watch stops within 1 s");
  expect(await nextOfOtherWatch()).toBe("etcdserver: server stopped");
});
