import { Auth, KV, Watch } from "../../../server/proto/gen/rpc_pb.js";
import type { EtcdClient } from "../../support/etcd-client.ts";
import { rawCall, type GreedyHost } from "../../support/greedy-host.ts";

export const MEGABYTE = 1_000_000;
export const KEY = Buffer.from("key");
export const WATCH = rawCall(Watch.method.watch, {
  requestUnion: { case: "createRequest", value: { key: KEY, prevKv: true, startRevision: 3n } },
});
const WEBSOCKET =
  "GET /v3/watch HTTP/1.1\r\nHost: a\r\nConnection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Key: a\r\nSec-WebSocket-Version: 13\r\n\r\n";

type Ways = Readonly<Record<string, (host: GreedyHost, client: EtcdClient) => void | Promise<void>>>;

/** Ways to make a member hold a gigabyte or more in answers that can wait until there is room. */
export const CAN_WAIT: Ways = {
  async "unread watches with previous values"(host, client) {
    host.call(16, 100, WATCH);
    await putLarge(client, 4);
  },
  async "unread watches over HTTP"(host, client) {
    await putLarge(client, 8);
    host.post(400, "/v3/watch", `{"create_request":{"key":"a2V5","prev_kv":true,"start_revision":3}}`);
  },
  async "unread answers about a large role"(host, client) {
    await addLargeRole(client);
    host.call(1, 500, rawCall(Auth.method.roleGet, { role: "large" }));
  },
  async "unread answers about a large role over HTTP"(host, client) {
    await addLargeRole(client);
    host.post(200, "/v3/auth/role/get", `{"role":"large"}`);
  },
};

/** Ways to make it hold as much in what cannot wait. */
export const CANNOT_WAIT: Ways = {
  async "small unread answers on many connections"(host, client) {
    await client.put("key", "x".repeat(60_000));
    host.call(1000, 60, rawCall(KV.method.range, { key: KEY }));
  },
  async "unread answers to writes"(host, client) {
    await putLarge(client, 1);
    const read = { request: { case: "requestRange", value: { key: KEY } } } as const;
    const write = { request: { case: "requestPut", value: { key: Buffer.from("other") } } } as const;
    host.call(4, 100, rawCall(KV.method.txn, { success: [write, read, read, read, read, read] }));
  },
  "half-sent requests"(host) {
    const { path, body } = rawCall(KV.method.put, { key: KEY, value: Buffer.alloc(MEGABYTE) });
    host.call(200, 64, { path, body: body.subarray(0, MEGABYTE / 4) });
  },
  "half-sent requests over HTTP"(host) {
    host.post(500, "/v3/kv/put", `{"value":"${"A".repeat(6 * MEGABYTE)}`, 7 * MEGABYTE);
  },
  "half-sent headers"(host) {
    host.send(3000, Buffer.from(`GET /health HTTP/1.1\r\nA: ${"a".repeat(MEGABYTE / 4)}`));
  },
  "half-sent WebSocket messages"(host) {
    const textOf7MiB = Buffer.from("81ff000000000070000000000000", "hex");
    host.send(500, Buffer.concat([Buffer.from(WEBSOCKET), textOf7MiB, Buffer.alloc(6 * MEGABYTE)]));
  },
  "streams without end"(host) {
    host.call(10, 25_000, { path: WATCH.path, body: new Uint8Array() });
  },
  "watchers of long keys"(host) {
    const value = { key: Buffer.alloc(MEGABYTE / 4) };
    host.call(20, 600, rawCall(Watch.method.watch, { requestUnion: { case: "createRequest", value } }));
  },
};

/** Gives the key so many values of a megabyte, one after the other. */
export async function putLarge(client: EtcdClient, count: number): Promise<void> {
  for (let i = 0; i < count; i++) await client.put("key", "x".repeat(MEGABYTE), 60_000);
}

async function addLargeRole(client: EtcdClient): Promise<void> {
  await client.call(Auth.method.roleAdd, { name: "large" }, 60_000);
  for (let i = 1; i <= 10; i++)
    await client.call(
      Auth.method.roleGrantPermission,
      { name: "large", perm: { key: Buffer.alloc(MEGABYTE, i) } },
      60_000,
    );
}
