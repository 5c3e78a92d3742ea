import { KEY_PREFIX } from "../backend/buckets.ts";
import type { StoreOperation } from "../backend/store.ts";
import { byteString, bytesOf, type ByteString } from "../../lib/base/byte-string.ts";
import { compareBytes } from "../../lib/base/bytes.ts";
import {
  emptyGroup,
  findGroup,
  FIXED_BOUNDARIES,
  groupOperation,
  rootOperation,
  weight,
  type RowGroup,
  type RowGroups,
} from "./row-groups.ts";
import { must } from "../../lib/base/assert.ts";
import { LargeMap } from "../../lib/base/large-map.ts";

/**
 * The size of a full group of records. A scan reads a whole group before it returns any of its records, so a larger
 * group delays a watcher. A smaller one makes a compaction rewrite more digests.
 */
export interface GroupLimits {
  readonly rows: number;
  readonly bytes: number;
  /** The most rows that one step of a migration rewrites. */
  readonly stepRows: number;
}

export const DEFAULT_GROUP_LIMITS: GroupLimits = { rows: 512, bytes: 1024 * 1024, stepRows: 2048 };

/** Sorts after every record. */
export const AFTER_RECORDS: ByteString = `${String.fromCharCode(KEY_PREFIX)}\xff`;

type MutableGroup = { -readonly [Field in keyof RowGroup]: RowGroup[Field] };

/** Derives the groups after one batch. It changes a copy, because open scans keep using the groups from before. */
export class GroupEditor {
  readonly #before: RowGroups;
  readonly #limits: GroupLimits;
  #list: RowGroup[];
  /** The groups that this batch has created or copied, by their first keys. */
  readonly #changed = new LargeMap<MutableGroup | "merged">();
  readonly #shrunk = new Set<RowGroup>();
  #lastRecord: Uint8Array;
  /** The group that takes the next appended row. */
  #tail: MutableGroup | undefined;

  constructor(before: RowGroups, limits: GroupLimits) {
    this.#before = before;
    this.#limits = limits;
    this.#list = before.list.slice();
    this.#lastRecord = bytesOf(before.lastRecord);
  }

  isChecked(key: ByteString): boolean {
    return (this.#list[findGroup(this.#list, key)] as RowGroup).isChecked;
  }

  /** Checks whether a record's key is known to be greater than that of every stored record. */
  canAppend(key: Uint8Array): boolean {
    if (compareBytes(key, this.#lastRecord) <= 0) return false;
    const last = this.#tail ?? must(this.#list[findGroup(this.#list, AFTER_RECORDS)]);
    return last.isChecked && (last.count > 0 || byteString(key) >= last.from);
  }

  /** Checks whether this batch may already have appended a record with this key. */
  mayBeAppended(key: ByteString): boolean {
    return this.#tail !== undefined && key > this.#before.lastRecord && key < AFTER_RECORDS;
  }

  /** Begins an empty group at a key. Its predecessor must have no checked row from there on. */
  beginGroup(from: ByteString, isChecked = true): void {
    const position = findGroup(this.#list, from);
    const group: MutableGroup = emptyGroup(from, isChecked);
    if (this.#list[position]?.from === from) this.#list[position] = group;
    else this.#list.splice(position + 1, 0, group);
    this.#changed.set(from, group);
    this.#tail = group;
  }

  /** Adds a row after the last one of its group, or begins another group with it. Call it in the order of the keys. */
  append(key: Uint8Array, fingerprint: number, bytes: number): void {
    const { count, maxRowBytes } = (this.#tail ??= this.#own(byteString(key)));
    if (count > 0 && !this.#fits(count + 1, Math.max(maxRowBytes, bytes))) this.beginGroup(byteString(key));
    this.#count(this.#tail, key, fingerprint, bytes);
  }

  add(key: Uint8Array, fingerprint: number, bytes: number): void {
    this.#count(this.#own(byteString(key)), key, fingerprint, bytes);
  }

  /** Removes a row from the digest of its group, if that group has one. */
  remove(key: ByteString, fingerprint: number): void {
    if (!this.isChecked(key)) return;
    const group = this.#own(key);
    group.count--;
    group.sum = (group.sum - fingerprint) | 0;
    this.#shrunk.add(group);
  }

  /** Records that the batch leaves no record from this key on. */
  endRecordsBefore(key: Uint8Array): void {
    if (compareBytes(key, this.#lastRecord) <= 0) this.#lastRecord = key.subarray(0, -1);
  }

  /** Returns the new groups, and appends the operations that store them to a batch. */
  finish(batch: StoreOperation[]): RowGroups {
    if (this.#shrunk.size > 0) this.#mergeShrunkGroups();
    const { list: old } = this.#before;
    let { total } = this.#before;
    for (const [from, change] of this.#changed) {
      const group = change === "merged" ? undefined : change;
      const replaced = old[findGroup(old, from)] as RowGroup;
      total = (total + (group ? weight(group) : 0) - (replaced.from === from ? weight(replaced) : 0)) | 0;
      batch.push(groupOperation(from, group));
    }
    const isComplete = this.#before.isComplete || this.#list.every(({ isChecked }) => isChecked);
    const groups = { list: this.#list, lastRecord: byteString(this.#lastRecord), total, isComplete };
    batch.push(rootOperation(groups));
    return groups;
  }

  #count(group: MutableGroup, key: Uint8Array, fingerprint: number, bytes: number): void {
    group.count++;
    group.sum = (group.sum + fingerprint) | 0;
    group.maxRowBytes = Math.max(group.maxRowBytes, bytes);
    if (key[0] === KEY_PREFIX && compareBytes(key, this.#lastRecord) > 0) this.#lastRecord = key;
  }

  /** Returns this batch's copy of a key's group. */
  #own(key: ByteString): MutableGroup {
    const position = findGroup(this.#list, key);
    return (this.#list[position] = this.#copy(this.#list[position] as RowGroup));
  }

  #copy(group: RowGroup): MutableGroup {
    if (this.#changed.get(group.from) === group) return group;
    const copy = { ...group };
    this.#changed.set(group.from, copy);
    return copy;
  }

  /** Merges each group that has lost rows into its predecessor, so that the number of groups follows that of the rows. */
  #mergeShrunkGroups(): void {
    const merged: RowGroup[] = [];
    for (const group of this.#list) {
      const previous = merged.at(-1);
      if (!previous || !this.#shrunk.has(group) || !this.#canMerge(previous, group)) {
        merged.push(group);
        continue;
      }
      const both = (merged[merged.length - 1] = this.#copy(previous));
      both.count += group.count;
      both.sum = (both.sum + group.sum) | 0;
      if (group.count > 0) both.maxRowBytes = Math.max(both.maxRowBytes, group.maxRowBytes);
      this.#changed.set(group.from, "merged");
    }
    this.#list = merged;
  }

  #canMerge(previous: RowGroup, group: RowGroup): boolean {
    if (!previous.isChecked || FIXED_BOUNDARIES.includes(group.from)) return false;
    const maxRowBytes = Math.max(previous.maxRowBytes, group.maxRowBytes);
    return group.count === 0 || this.#fits(previous.count + group.count, maxRowBytes);
  }

  #fits(count: number, maxRowBytes: number): boolean {
    return count <= this.#limits.rows && count * maxRowBytes <= this.#limits.bytes;
  }
}
