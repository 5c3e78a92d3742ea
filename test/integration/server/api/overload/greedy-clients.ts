import { setTimeout as sleep } from "node:timers/promises";
import { expect } from "vitest";
import { messagePrefix } from "#/server/api/grpc/message-reader.ts";
import { Auth, KV, Lease, Watch } from "#/server/lib/proto/gen/rpc_pb.js";
import { Election } from "#/server/lib/proto/gen/v3election_pb.js";
import type { EtcdClient } from "#/test/support/clients/etcd-client.ts";
import { rawCall, WEBSOCKET_REQUEST, type GreedyHost } from "#/test/support/network/greedy-host.ts";
import { reportedMemoryLimit } from "#/test/support/processes/reported-memory-limit.ts";

export const MEGABYTE = 1_000_000;
export const KEY = Buffer.from("key");
export const WATCH = rawCall(Watch.method.watch, {
  requestUnion: { case: "createRequest", value: { key: KEY, prevKv: true, startRevision: 3n } },
});

type Loads = Readonly<Record<string, (host: GreedyHost, client: EtcdClient) => void | Promise<void>>>;

/**
 * Client loads that would take a gigabyte or more of a member's memory. The member can defer their requests or responses
 * until memory is available.
 */
export const DEFERRABLE_LOADS: Loads = {
  async "unread watches with previous values"(host, client) {
    host.call(16, 100, WATCH);
    await putLarge(client, 4);
  },
  async "unread watches over HTTP"(host, client) {
    await putLarge(client, 8);
    host.post(400, "/v3/watch", `{"create_request":{"key":"a2V5","prev_kv":true,"start_revision":3}}`);
  },
  async "unread watchers of history"(host, client) {
    const keys = Array.from({ length: 80 }, (_, index) => String(index));
    for (const key of keys) await client.put(key, "x".repeat(MEGABYTE / 2), 60_000);
    const creations = keys.map(
      (key) =>
        rawCall(Watch.method.watch, {
          requestUnion: { case: "createRequest", value: { key: Buffer.from(key), startRevision: 1n } },
        }).body,
    );
    // Open the streams one at a time, so that they do not share a scan of the history.
    for (let stream = 0; stream < 16; stream++) {
      host.call(1, 1, { path: WATCH.path, body: Buffer.concat(creations) });
      await sleep(200);
    }
  },
  async "unread observers of an election"(host, client) {
    const { ID: lease } = await client.call(Lease.method.leaseGrant, { TTL: 600n }, 60_000);
    host.post(600, "/v3/election/observe", `{"name":"a2V5"}`);
    await expect
      .poll(async () => (await fetch(new URL("/metrics", host.url))).text())
      .toContain("mvcc_watcher_total 600");
    await client.call(Election.method.campaign, { name: KEY, lease, value: Buffer.alloc(1.4 * MEGABYTE) }, 60_000);
  },
  "half-sent large requests"(host) {
    const { path, body } = rawCall(KV.method.put, { key: KEY, value: Buffer.alloc(MEGABYTE) });
    host.call(200, 100, { path, body: body.subarray(0, 60_000) });
  },
  async "waiting requests with many fields"(host, client) {
    await client.put("key", "x".repeat(60_000));
    const { path, body } = rawCall(KV.method.range, { key: KEY });
    const message = Buffer.concat([body.subarray(5), Buffer.alloc(16_000, "7800", "hex")]);
    host.call(1, 900, { path, body: Buffer.concat([messagePrefix(message.length), message]) });
  },
  "WebSocket fragments of one byte"(host) {
    const fragments = Buffer.alloc(35 * MEGABYTE, "00810000000020", "hex");
    host.send(1, Buffer.concat([WEBSOCKET_REQUEST, Buffer.from("01810000000020", "hex"), fragments]));
  },
  async "unread responses about a large role"(host, client) {
    await addLargeRole(client);
    host.call(1, 500, rawCall(Auth.method.roleGet, { role: "large" }));
  },
  async "unread responses about a large role over HTTP"(host, client) {
    await addLargeRole(client);
    host.post(200, "/v3/auth/role/get", `{"role":"large"}`);
  },
};

/** Client loads that would take a gigabyte or more of a member's memory, and that the member cannot defer. */
export const NON_DEFERRABLE_LOADS: Loads = {
  async "small unread responses on many connections"(host, client) {
    await client.put("key", "x".repeat(60_000));
    host.call(1000, 60, rawCall(KV.method.range, { key: KEY }));
  },
  async "unread responses to writes"(host, client) {
    await putLarge(client, 1);
    const read = { request: { case: "requestRange", value: { key: KEY } } } as const;
    const write = { request: { case: "requestPut", value: { key: Buffer.from("other") } } } as const;
    host.call(4, 100, rawCall(KV.method.txn, { success: [write, read, read, read, read, read] }));
  },
  "half-sent small requests"(host) {
    const { path, body } = rawCall(KV.method.put, { key: KEY, value: Buffer.alloc(4000) });
    host.call(200, 640, { path, body: body.subarray(0, 3000) });
  },
  "half-sent requests over HTTP"(host) {
    host.post(500, "/v3/kv/put", `{"value":"${"A".repeat(6 * MEGABYTE)}`, 7 * MEGABYTE);
  },
  "half-sent headers"(host) {
    host.send(3000, Buffer.from(`GET /health HTTP/1.1\r\nA: ${"a".repeat(MEGABYTE / 4)}`));
  },
  "half-sent WebSocket messages"(host) {
    const textOf7MiB = Buffer.from("81ff000000000070000000000000", "hex");
    host.send(500, Buffer.concat([WEBSOCKET_REQUEST, textOf7MiB, Buffer.alloc(6 * MEGABYTE)]));
  },
  async "idle streams that had one request with many fields"(host) {
    const message = Buffer.alloc(60_000, "7800", "hex");
    const body = Buffer.concat([messagePrefix(message.length), message]);
    // Open the streams one at a time, so that each request is handled before the next arrives.
    for (let stream = 0; stream < 30; stream++) {
      host.call(1, 1, { path: rawCall(Lease.method.leaseKeepAlive, {}).path, body });
      await sleep(100);
    }
  },
  "idle streams over HTTP that had one request with many fields"(host) {
    host.post(30, "/v3/watch", `{"create_request":{"key":"a2V5","filters":[${"0,".repeat(50_000)}0]}}`);
  },
  "streams that never end"(host) {
    host.call(10, 25_000, { path: WATCH.path, body: new Uint8Array() });
  },
  "watchers of long keys"(host) {
    const value = { key: Buffer.alloc(MEGABYTE / 4) };
    host.call(20, 600, rawCall(Watch.method.watch, { requestUnion: { case: "createRequest", value } }));
  },
};

/** Writes `count` values of one megabyte to the same key, one at a time. */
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

/** Makes the member detect a container limit of 256 MiB, so that it reaches its memory limits sooner. */
export const SMALL_MACHINE = reportedMemoryLimit(256);
