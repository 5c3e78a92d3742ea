import { KEY_PREFIX, type StoreRange } from "../backend/buckets.ts";
import { damageOfRow } from "../backend/damaged-rows.ts";
import type { RowStore, StoreRow, StoreScan } from "../backend/store.ts";
import { byteString, bytesOf, type ByteString } from "../../lib/base/byte-string.ts";
import { compareBytes } from "../../lib/base/bytes.ts";
import { isUnreadable, type Damage } from "../../lib/ports/damage-error.ts";
import { fingerprint, keyChecksum, verifiedValue } from "./row-checksum.ts";
import { findGroup, groupEnd, GROUPS_END, type RowGroup, type RowGroups } from "./row-groups.ts";

/** A read from the row store has at least this row limit, because it takes several of them to complete a group. */
const MIN_READ_ROWS = 128;

export const WRONG_ROW = "a row does not match its checksum";
export const WRONG_GROUP = "rows do not match their digest: one is missing, outdated or should not exist";

/** The rows of a store and their groups, at the same moment. */
export interface CheckedView {
  readonly rows: Pick<RowStore, "scan">;
  readonly groups: RowGroups;
  readonly folder: string;
  /** Reports damage, and returns the error to throw. */
  readonly onDamage: (damage: Damage) => Error;
}

/**
 * A scan that returns exactly the rows that were written, or fails. It reads whole groups, and compares each with its
 * digest. A record is returned only after that, because a watcher cannot take an event back. The groups of other rows
 * have no size limit, so those rows are certain only once the scan has ended.
 *
 * The scan returns the rows before damage, and then fails until it is rewound.
 */
export class CheckedScan implements StoreScan {
  readonly #view: CheckedView;
  readonly #range: StoreRange;
  readonly #to: Uint8Array;
  readonly #lastGroup: number;
  readonly #rows: StoreScan;
  #reader: GroupReader;
  #ready: StoreRow[] = [];
  #failure: unknown;

  constructor(view: CheckedView, range: StoreRange) {
    const { list } = view.groups;
    const to = range.to && byteString(range.to) < GROUPS_END ? byteString(range.to) : GROUPS_END;
    const position = findGroup(list, to);
    const end = list[position]?.isChecked === true && list[position].from < to ? groupEnd(list, position) : to;
    this.#view = view;
    this.#range = range;
    this.#to = bytesOf(to);
    this.#lastGroup = list[position]?.from === to ? position - 1 : position;
    const start = this.#startOf(byteString(range.from));
    this.#rows = view.rows.scan({ from: bytesOf(start), to: bytesOf(end) });
    this.#reader = this.#readerFrom(range.from);
  }

  async next(byteLimit: number, rowLimit?: number): Promise<readonly StoreRow[]> {
    while (this.#ready.length === 0 && this.#reader.position <= this.#lastGroup) {
      if (this.#failure !== undefined) throw this.#failure;
      try {
        await this.#read(byteLimit, rowLimit && Math.max(rowLimit, MIN_READ_ROWS));
      } catch (error) {
        if (!isUnreadable(error)) throw error;
        this.#failure = error;
      }
    }
    let count = 0;
    for (let bytes = 0; bytes < byteLimit && count < Math.min(this.#ready.length, rowLimit ?? Infinity); count++) {
      const [key, value] = this.#ready[count] as StoreRow;
      bytes += key.length + value.length;
    }
    return this.#ready.splice(0, count);
  }

  rewind(from = this.#range.from): void {
    this.#ready = [];
    this.#failure = undefined;
    this.#reader = this.#readerFrom(from);
  }

  close(): Promise<void> {
    this.#ready = [];
    return this.#rows.close();
  }

  async #read(byteLimit: number, rowLimit: number | undefined): Promise<void> {
    const reader = this.#reader;
    const rows = await this.#rows.next(byteLimit, rowLimit);
    for (const row of rows) reader.add(row, this.#ready);
    if (rows.length > 0) reader.releaseUnheld(this.#ready);
    else while (reader.position <= this.#lastGroup) reader.finishGroup(this.#ready);
  }

  #readerFrom(from: Uint8Array): GroupReader {
    const start = this.#startOf(byteString(from));
    this.#rows.rewind(bytesOf(start));
    return new GroupReader(this.#view, findGroup(this.#view.groups.list, start), { from, to: this.#to });
  }

  /** Returns the key from which rows must be read. A scan from after the last record need not read that record's group. */
  #startOf(from: ByteString): ByteString {
    const { list, lastRecord } = this.#view.groups;
    const position = findGroup(list, from);
    const group = list[position] as RowGroup;
    if (!group.isChecked) return from;
    return from.charCodeAt(0) === KEY_PREFIX && from > lastRecord ? groupEnd(list, position) : group.from;
  }
}

/** Verifies consecutive groups, and passes on the rows that are in a range. */
class GroupReader {
  /** The position of the group that is being read. */
  position: number;
  readonly #view: CheckedView;
  readonly #range: { readonly from: Uint8Array; readonly to: Uint8Array };
  #group!: RowGroup;
  #end!: Uint8Array;
  /** Whether the range includes the whole group, which saves two comparisons for each row. */
  #isWithinRange = false;
  #previousKey: Uint8Array = new Uint8Array();
  #held: StoreRow[] = [];
  #count = 0;
  #sum = 0;
  /** The key of the group's first row with a wrong checksum. Only the digest can tell whether that key is right. */
  #wrongKey: Uint8Array | undefined;

  constructor(view: CheckedView, position: number, range: { readonly from: Uint8Array; readonly to: Uint8Array }) {
    this.#view = view;
    this.#range = range;
    this.position = position;
    this.#beginGroup();
  }

  add(row: StoreRow, ready: StoreRow[]): void {
    const [key, stored] = row;
    if (compareBytes(key, this.#previousKey) <= 0) this.#fail({ file: this.#view.folder, reason: WRONG_GROUP });
    this.#previousKey = key;
    while (compareBytes(key, this.#end) >= 0) this.finishGroup(ready);
    if (!this.#group.isChecked) return void this.#held.push(row);
    const keyCrc = keyChecksum(key);
    this.#count++;
    this.#sum = (this.#sum + fingerprint(key, stored, keyCrc)) | 0;
    if (this.#wrongKey) return;
    if (!(this.#isWithinRange || this.#isInRange(key))) return this.#checkPrefix(row, keyCrc);
    const value = verifiedValue(key, stored, keyCrc);
    if (value) this.#held.push([key, value]);
    else this.#wrongKey = key;
  }

  /** Passes on the rows that need not wait for the end of their group. */
  releaseUnheld(ready: StoreRow[]): void {
    if (!this.#group.isChecked || this.#group.from.charCodeAt(0) !== KEY_PREFIX) this.#release(ready);
  }

  finishGroup(ready: StoreRow[]): void {
    const { isChecked, count, sum } = this.#group;
    const { folder: file } = this.#view;
    if (isChecked && (count !== this.#count || sum !== this.#sum)) this.#fail({ file, reason: WRONG_GROUP });
    this.#release(ready);
    if (this.#wrongKey) this.#fail(damageOfRow({ file, reason: WRONG_ROW }, this.#wrongKey));
    this.position++;
    this.#beginGroup();
  }

  #beginGroup(): void {
    const { list } = this.#view.groups;
    const group = list[this.position];
    if (!group) return;
    this.#group = group;
    this.#end = bytesOf(groupEnd(list, this.position));
    this.#isWithinRange = this.#isInRange(bytesOf(group.from)) && compareBytes(this.#end, this.#range.to) <= 0;
    this.#count = this.#sum = 0;
  }

  /** A fingerprint leaves out the prefix, so only the checksum shows a row that a changed prefix has moved out of the range. */
  #checkPrefix([key, stored]: StoreRow, keyCrc: number): void {
    if (key[0] !== this.#range.from[0] && !verifiedValue(key, stored, keyCrc))
      this.#fail({ file: this.#view.folder, reason: WRONG_GROUP });
  }

  #isInRange(key: Uint8Array): boolean {
    return compareBytes(key, this.#range.from) >= 0 && compareBytes(key, this.#range.to) < 0;
  }

  #release(ready: StoreRow[]): void {
    for (const row of this.#held) ready.push(row);
    this.#held = [];
  }

  #fail(damage: Damage): never {
    throw this.#view.onDamage(damage);
  }
}
