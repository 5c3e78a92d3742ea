import { KV } from "#/server/lib/proto/gen/rpc_pb.js";
import { bytes, type EtcdClient } from "./etcd-client.ts";
import { waitUntil } from "../time/wait-until.ts";

/** The size of each value that `fillKeys` writes. */
export const FILLED_VALUE_BYTES = 1024;
/** The number of puts in one transaction. etcd's limit is 128. */
const KEYS_PER_TXN = 100;
const TXNS_IN_FLIGHT = 8;

/** Returns the nth key that `fillKeys` writes. The keys sort by `n`. */
export function filledKey(n: number): Uint8Array {
  return bytes(`filled/${String(n).padStart(10, "0")}`);
}

/** Writes `count` keys with 1 KiB values, and prints how long that took. */
export async function fillKeys(client: EtcdClient, count: number): Promise<void> {
  const startMs = performance.now();
  const value = new Uint8Array(FILLED_VALUE_BYTES).fill(0x76);
  let next = 0;
  const writer = async (): Promise<void> => {
    while (next < count) {
      const from = next;
      next += KEYS_PER_TXN;
      const success = Array.from({ length: Math.min(next, count) - from }, (_, n) => ({
        request: { case: "requestPut" as const, value: { key: filledKey(from + n), value } },
      }));
      // Retry, in case the leader has just changed.
      await waitUntil("keys are written", () => client.call(KV.method.txn, { success }, 30_000));
    }
  };
  await Promise.all(Array.from({ length: TXNS_IN_FLIGHT }, writer));
  console.log(`     ${String(count)} keys of 1 KiB written in ${((performance.now() - startMs) / 1000).toFixed(0)} s`);
}
