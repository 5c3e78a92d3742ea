import { must } from "../../lib/base/assert.ts";
import type { ByteString } from "../../lib/base/byte-string.ts";
import { KEY_PREFIX } from "../backend/buckets.ts";
import type { StoreOperation } from "../backend/store.ts";
import { emptyGroup, findGroup, groupOperation, rootOperation, type RowGroup, type RowGroups } from "./row-groups.ts";
import { LargeMap } from "../../lib/base/large-map.ts";

/** The size at which a group of records is full. A scan reads a whole group before it returns any of its records. */
const GROUP_RECORDS = 512;

/** Derives the groups after one batch. It changes a copy, because open scans keep using the groups from before. */
export class GroupEditor {
  readonly #before: RowGroups;
  readonly #list: RowGroup[];
  readonly #changed = new LargeMap<RowGroup>();
  #lastRecord: ByteString;
  #total: number;

  constructor(before: RowGroups) {
    this.#before = before;
    this.#list = before.list.slice();
    this.#lastRecord = before.lastRecord;
    this.#total = before.total;
  }

  add(key: ByteString, fingerprint: number): void {
    let position = findGroup(this.#list, key);
    if (key.charCodeAt(0) === KEY_PREFIX && key > this.#lastRecord) {
      this.#lastRecord = key;
      if (must(this.#list[position]).count >= GROUP_RECORDS) this.#list.splice(++position, 0, emptyGroup(key));
    }
    this.#change(position, 1, fingerprint);
  }

  remove(key: ByteString, fingerprint: number): void {
    this.#change(findGroup(this.#list, key), -1, -fingerprint);
  }

  /** Returns the new groups, and appends the operations that store them to a batch. */
  finish(batch: StoreOperation[]): RowGroups {
    const groups = { ...this.#before, list: this.#list, lastRecord: this.#lastRecord, total: this.#total };
    batch.push(...Array.from(this.#changed, ([, group]) => groupOperation(group)), rootOperation(groups));
    return groups;
  }

  #change(position: number, rows: number, fingerprint: number): void {
    const { from, count, sum } = must(this.#list[position]);
    const group = { from, isChecked: true, count: count + rows, sum: (sum + fingerprint) | 0 };
    this.#list[position] = group;
    this.#changed.set(from, group);
    this.#total = (this.#total + rows + fingerprint) | 0;
  }
}
