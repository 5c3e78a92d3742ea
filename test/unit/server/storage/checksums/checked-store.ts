import { bucketKey, INDEX_PAGES_FROM } from "#/server/storage/backend/buckets.ts";
import { forEachRow } from "#/server/storage/backend/read-ahead.ts";
import { rowKey } from "#/server/storage/backend/revision.ts";
import { byteString, bytesOf } from "#/server/lib/base/byte-string.ts";
import { CheckedRows, writeFirstGroups } from "#/server/storage/checksums/checked-rows.ts";
import { readGroups } from "#/server/storage/checksums/row-groups.ts";
import { MemoryStore } from "#/test/support/storage/memory-store.ts";

export const EVERYTHING = { from: Uint8Array.of(0), to: undefined };

export const recordKey = (main, sub = 0) => rowKey({ main, sub, isTombstone: false });

export async function rowsOf(store, range = EVERYTHING) {
  const rows = [];
  await forEachRow(store, range, ([key, value]) => rows.push([byteString(key), byteString(value)]));
  return rows;
}

export async function openChecked(stored, findings = []) {
  const groups = (await readGroups(stored, "/store")) ?? (await writeFirstGroups(stored));
  const onDamage = (error) => findings.push(error.damage);
  return new CheckedRows(stored, groups, { folder: "/store", nextIteration: async () => {}, onDamage });
}

/** Random batches with a row for each record, as older formats have it, and the rows that they add up to. */
export class Workload {
  model = new MemoryStore();
  /** Every key that has been written, and one that never is. */
  keys = new Set([byteString(recordKey(1))]);
  #random;
  #revision = 1;

  constructor(random) {
    this.#random = random;
  }

  pick(choices) {
    return choices[this.#random.below(choices.length)];
  }

  async write(store) {
    const records = (await rowsOf(this.model)).map(([key]) => key).filter((key) => key.startsWith("\x15"));
    const touched = new Set();
    const operations = [];
    for (let count = this.#random.below(12); count > 0; count--) {
      const operation = this.#operation(records.filter((key) => !touched.has(key)));
      if (operation.isStored || operation.isMove) touched.add(byteString(operation.key));
      this.keys.add(byteString(operation.key));
      operations.push(operation);
    }
    await Promise.all([store.write(operations, { sync: true }), this.model.write(operations, { sync: true })]);
  }

  #operation(records) {
    const { below } = this.#random;
    const value = Uint8Array.from({ length: this.pick([0, 3, 20, 90]) }, () => below(256));
    const kind = below(records.length > 0 ? 10 : 7);
    if (kind < 4) return { key: recordKey((this.#revision += this.pick([1, 1, 300])), below(2)), value };
    if (kind < 7) return { key: this.#otherKey(), value: below(3) === 0 ? undefined : value };
    const key = bytesOf(this.pick(records));
    if (kind < 9) return { key, value: undefined, isStored: true };
    return { key, value: below(2) === 0 ? undefined : value, isMove: true };
  }

  #otherKey() {
    const name = Uint8Array.of(this.#random.below(9));
    const bucket = this.pick(["private", "auth", "authUsers", "lease", "lease", "meta", "page"]);
    return bucket === "page" ? Uint8Array.of(...INDEX_PAGES_FROM, ...name) : bucketKey(bucket, name);
  }
}
