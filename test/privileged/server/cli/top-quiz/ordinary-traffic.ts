import { randomBytes } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { prefixEnd } from "#/server/client/prefix-end.ts";
import { KV, Watch } from "#/server/lib/proto/gen/rpc_pb.js";

const PODS = 4000;
export const VALUE = randomBytes(2000);

export const podKey = (index: number) => Buffer.from(`/registry/pods/team-${index % 20}/pod-${index % PODS}`);
export const rangeOf = (prefix: string) => ({ key: Buffer.from(prefix), rangeEnd: prefixEnd(Buffer.from(prefix)) });
export const putOf = (key, value = VALUE) => ({ request: { case: "requestPut", value: { key, value } } });
export const watchOf = (prefix: string, startRevision = 0n) => ({
  requestUnion: { case: "createRequest", value: { ...rangeOf(prefix), startRevision } },
});

export async function fillPods(connection): Promise<void> {
  for (let first = 0; first < PODS; first += 100) {
    const success = Array.from({ length: 100 }, (_, index) => putOf(podKey(first + index)));
    await connection.call(KV.method.txn, { success });
  }
}

/** Sends what one API server of a small Kubernetes does: about 40 writes and 20 reads a second, and a few watches. */
export function ordinaryTraffic(connection, random, signal: AbortSignal): Promise<unknown> {
  const every = async (meanMs, call) => {
    const calls = [];
    while (!signal.aborted) {
      calls.push(call().catch(() => undefined));
      await sleep(random.below(2 * meanMs));
    }
    await Promise.all(calls);
  };
  const update = (key, value) => connection.call(KV.method.txn, { success: [putOf(key, value)] });
  const small = VALUE.subarray(0, 400);
  const watches = ["pods", "leases", "events"].map((resource) =>
    Array.fromAsync(connection.stream(Watch.method.watch, watchOf(`/registry/${resource}/`), signal)),
  );
  return Promise.all([
    ...watches,
    every(50, () => update(podKey(random.below(PODS)), VALUE)),
    every(100, () => update(Buffer.from(`/registry/leases/kube-node-lease/node-${random.below(50)}`), small)),
    every(100, () => update(Buffer.from(`/registry/events/default/event-${random.below(1e9)}`), small)),
    every(50, () => connection.call(KV.method.range, { key: podKey(random.below(PODS)) })),
    every(2000, () => connection.call(KV.method.range, rangeOf(`/registry/pods/team-${random.below(20)}/`))),
  ]);
}
