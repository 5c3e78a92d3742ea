import { randomBytes } from "node:crypto";
import { must } from "#/server/lib/base/assert.ts";
import { equalBytes } from "#/server/lib/base/bytes.ts";
import { KV } from "#/server/lib/proto/gen/rpc_pb.js";
import { bytes, type EtcdClient } from "#/test/support/clients/etcd-client.ts";
import { PATIENT } from "./soak-part.ts";

const PUTS_PER_TXN = 100;
const TXNS_PER_STEP = 60;
/** The store keeps a small value in its row, and a large one in a value file. */
const SMALL_BYTES = 1800;
const LARGE_BYTES = 16 * 1024;
const LARGE_PER_TXN = 2;
/** The first step copies one transaction in this many to keys that never change, so that old files keep live data. */
const COLD_TXNS = 10;

export const PUTS_PER_STEP = PUTS_PER_TXN * TXNS_PER_STEP;
export const BYTES_PER_STEP =
  TXNS_PER_STEP * (LARGE_PER_TXN * LARGE_BYTES + (PUTS_PER_TXN - LARGE_PER_TXN) * SMALL_BYTES);

/** Whether each step overwrites the same keys, or writes new ones and deletes those of the step before. */
export type KeyChoice = "same" | "new";

/** Writes and compacts in steps, after each of which the store holds the same amount of data. */
export class WriteChurn {
  readonly #client: EtcdClient;
  readonly #keys: KeyChoice;
  readonly #noise = randomBytes(2 * LARGE_BYTES);
  #steps = 0;
  #previousRevision = 0n;

  constructor(client: EtcdClient, keys: KeyChoice) {
    this.#client = client;
    this.#keys = keys;
  }

  get steps(): number {
    return this.#steps;
  }

  /** Writes `PUTS_PER_STEP` keys. Like Kubernetes, it then compacts to the revision of the previous step. */
  async step(): Promise<void> {
    const step = this.#steps++;
    for (let txn = 0; txn < TXNS_PER_STEP; txn++) {
      const puts = this.#puts(step, txn);
      await this.#putAll(puts);
      if (step === 0 && txn % COLD_TXNS === 0)
        await this.#putAll(puts.map(({ key, value }) => ({ key: Buffer.concat([bytes("cold/"), key]), value })));
    }
    const expired = { key: bytes("hot/"), rangeEnd: bytes(this.#prefix(step)) };
    const { header } = await this.#client.call(KV.method.deleteRange, expired, PATIENT.timeoutMs);
    const compaction = { revision: this.#previousRevision, physical: true };
    if (step > 0) await this.#client.call(KV.method.compact, compaction, PATIENT.timeoutMs);
    this.#previousRevision = header?.revision ?? 0n;
  }

  /** Checks that the store holds exactly the cold keys and the keys of the last step, with their values. */
  async isIntact(): Promise<boolean> {
    const { kvs } = await this.#client.range({ key: bytes("\0"), rangeEnd: bytes("\0") }, PATIENT.timeoutMs);
    const txns = Array.from({ length: TXNS_PER_STEP }, (_, txn) => txn);
    const expected = [
      ...txns.filter((txn) => txn % COLD_TXNS === 0).flatMap((txn) => this.#puts(0, txn)),
      ...txns.flatMap((txn) => this.#puts(this.#steps - 1, txn)),
    ];
    return kvs.length === expected.length && expected.every(({ value }, i) => equalBytes(value, must(kvs[i]).value));
  }

  async #putAll(puts: readonly Put[]): Promise<void> {
    const success = puts.map((value) => ({ request: { case: "requestPut" as const, value } }));
    await this.#client.call(KV.method.txn, { success }, PATIENT.timeoutMs);
  }

  #puts(step: number, txn: number): Put[] {
    return Array.from({ length: PUTS_PER_TXN }, (_, i) => {
      const n = txn * PUTS_PER_TXN + i;
      const offset = (step + n) % LARGE_BYTES;
      const value = this.#noise.subarray(offset, offset + (i < LARGE_PER_TXN ? LARGE_BYTES : SMALL_BYTES));
      return { key: bytes(`${this.#prefix(step)}${String(n).padStart(6, "0")}`), value };
    });
  }

  #prefix(step: number): string {
    return `hot/${String(this.#keys === "new" ? step : 0).padStart(9, "0")}/`;
  }
}

interface Put {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}
