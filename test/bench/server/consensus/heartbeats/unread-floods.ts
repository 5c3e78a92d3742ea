import { setTimeout as sleep } from "node:timers/promises";
import { KV, Maintenance, Watch } from "#/server/lib/proto/gen/rpc_pb.js";
import { bytes } from "#/test/support/clients/etcd-client.ts";
import { GreedyHost, GREETING, rawCall, WEBSOCKET_REQUEST, type RawCall } from "#/test/support/network/greedy-host.ts";
import { callHeaders, END_HEADERS, END_STREAM, FRAME, frame } from "#/test/support/network/http2-frames.ts";
import type { ExpensiveRequest } from "#/test/bench/server/api/cost/expensive-requests.ts";

const FLOOD_MS = 3000;
const WATCHERS = 18_000;

/** Returns floods in which connections send as fast as they can, read nothing, and then disconnect. */
export function unreadFloods(): readonly ExpensiveRequest[] {
  const progress = rawCall(Watch.method.watch, { requestUnion: { case: "progressRequest", value: {} } });
  return [
    flood("requests for progress", (host) => {
      host.call(1, 1, concatCalls(Array.from({ length: 500_000 }, () => progress)));
    }),
    flood("18,000 watchers that are cancelled", (host) => {
      host.call(1, 1, concatCalls(createAndCancelWatchers()));
    }),
    flood("pings", (host) => {
      host.send(1, Buffer.concat([GREETING, Buffer.alloc(17_000_000, frame(FRAME.ping, 0, 0, new Uint8Array(8)))]));
    }),
    flood("small WebSocket frames", (host) => {
      host.send(1, Buffer.concat([WEBSOCKET_REQUEST, Buffer.alloc(14_000_000, "89810000000020", "hex")]));
    }),
    flood("WebSocket messages of 7 MiB", (host) => {
      const frameHeader = Buffer.from("81ff000000000070000000000000", "hex");
      host.send(6, Buffer.concat([WEBSOCKET_REQUEST, frameHeader, Buffer.alloc(7 * 1024 * 1024, '"').fill("[", 0, 1)]));
    }),
    flood("calls that are reset at once", (host) => {
      host.send(1, resetCalls(100_000));
    }),
    flood("snapshots for 100 clients", (host) => {
      host.call(100, 1, rawCall(Maintenance.method.snapshot, {}));
    }),
  ];
}

function flood(name: string, begin: (host: GreedyHost) => void): ExpensiveRequest {
  return {
    name: `unread: ${name}`,
    async send(_client, url) {
      const host = new GreedyHost(url);
      begin(host);
      await sleep(FLOOD_MS);
      host.disconnect();
      return "hung up";
    },
  };
}

function createAndCancelWatchers(): readonly RawCall[] {
  const ids = Array.from({ length: WATCHERS }, (_, index) => BigInt(index + 1));
  const { watch } = Watch.method;
  const key = bytes("watched");
  return [
    ...ids.map((watchId) => rawCall(watch, { requestUnion: { case: "createRequest", value: { key, watchId } } })),
    ...ids.map((watchId) => rawCall(watch, { requestUnion: { case: "cancelRequest", value: { watchId } } })),
  ];
}

function concatCalls(requests: readonly RawCall[]): RawCall {
  return { path: requests[0]?.path ?? "", body: Buffer.concat(requests.map((request) => request.body)) };
}

function resetCalls(count: number): Uint8Array {
  const { path, body } = rawCall(KV.method.put, { key: bytes("reset") });
  const headers = callHeaders(path);
  const frames: Uint8Array[] = [GREETING];
  for (let id = 1; id < 2 * count; id += 2) {
    frames.push(frame(FRAME.headers, END_HEADERS, id, headers), frame(FRAME.data, END_STREAM, id, body));
    frames.push(frame(FRAME.reset, 0, id, Uint8Array.of(0, 0, 0, 8)));
  }
  return Buffer.concat(frames);
}
