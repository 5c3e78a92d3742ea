import { byteString, type ByteString } from "../../../lib/base/byte-string.ts";
import type { KeyAccess } from "../../../state/policy/audit-filter.ts";
import { AUDIT_LINE_START, type CallLine } from "../../../state/policy/audit-line.ts";
import { keyText } from "../../../state/policy/key-text.ts";
import { MAX_NAME_BYTES } from "../../../state/policy/policy.ts";

// Escaping turns a byte into at most five. With these limits, a line stays below the 16 KiB at which containerd and
// Docker split it.
const MAX_KEY_BYTES = 512;
const MAX_KEY_LIST_BYTES = 6 * 1024;

/** Matches any character that `keyText` or JSON might escape. */
const MAY_NEED_ESCAPE = /[^ !#-[\]-~]/;

/** The fields of a call's line, apart from its header and its keys. */
export type CallFields = {
  readonly [Field in Exclude<keyof CallLine, "kind" | "time" | "member" | "keys" | "omitted">]: CallLine[Field];
};

/** Formats the lines of one member. It joins strings, because every write may need a line. */
export class AuditJson {
  readonly #member: string;
  #headerMs = Number.NaN;
  #header = "";

  constructor(member: string) {
    this.#member = quoteName(member);
  }

  callLine(unixMs: number, fields: CallFields, keys: KeyList): string {
    const { user, certificate, address, method, result, error, revision, changed, branch, target } = fields;
    let line = this.#headerAt(unixMs);
    if (user !== undefined) line += `,"user":${quoteName(user)}`;
    if (certificate !== undefined) line += `,"certificate":${quoteName(certificate)}`;
    if (address !== undefined) line += `,"address":${quoteName(address)}`;
    line += `,"method":"${method}","result":"${result}"`;
    if (error !== undefined) line += `,"error":"${error}"`;
    if (revision !== undefined) line += `,"revision":${String(revision)}`;
    if (changed !== undefined) line += `,"changed":${String(changed)}`;
    if (branch !== undefined) line += `,"branch":"${branch}"`;
    if (target) {
      const pairs = Object.entries(target).map(([name, value]) => `"${name}":${quoteName(value)}`);
      line += `,"target":{${pairs.join(",")}}`;
    }
    return `${line}${keys.json}}\n`;
  }

  droppedLine(unixMs: number, count: number): string {
    return `${this.#headerAt(unixMs)},"dropped":${String(count)}}\n`;
  }

  #headerAt(unixMs: number): string {
    if (unixMs !== this.#headerMs) {
      this.#headerMs = unixMs;
      this.#header = `${AUDIT_LINE_START}"time":"${new Date(unixMs).toISOString()}","member":${this.#member}`;
    }
    return this.#header;
  }
}

/** The keys of one line. It lists as many as fit, and summarizes the rest. */
export class KeyList {
  #listed = "";
  #listedBytes = 0;
  #omitted: { count: number; deletions: number; first: ByteString; last: ByteString | undefined } | undefined;

  get isEmpty(): boolean {
    return this.#listed === "";
  }

  /** The fields `keys` and `omitted`, each with a leading comma. */
  get json(): string {
    if (this.isEmpty) return "";
    const keys = `,"keys":[${this.#listed}]`;
    if (!this.#omitted) return keys;
    const { count, deletions, first, last } = this.#omitted;
    const bounds = `"first":${quote(first, MAX_NAME_BYTES)}${last === undefined ? "" : `,"last":${quote(last, MAX_NAME_BYTES)}`}`;
    return `${keys},"omitted":{"count":${String(count)},"deletions":${String(deletions)},${bounds}}`;
  }

  add(access: KeyAccess): void {
    if (this.#omitted) return this.#omit(access);
    const { action, key, rangeEnd } = access;
    const end = rangeEnd === "" ? "" : `,"rangeEnd":${quote(rangeEnd, MAX_KEY_BYTES)}`;
    const truncated = Math.max(key.length, rangeEnd.length) > MAX_KEY_BYTES ? ',"truncated":true' : "";
    const item = `{"action":"${action}","key":${quote(key, MAX_KEY_BYTES)}${end}${truncated}}`;
    this.#listedBytes += Buffer.byteLength(item) + 1;
    if (this.#listedBytes > MAX_KEY_LIST_BYTES) this.#omit(access);
    else this.#listed = this.isEmpty ? item : `${this.#listed},${item}`;
  }

  #omit({ action, key, rangeEnd }: KeyAccess): void {
    const omitted = (this.#omitted ??= { count: 0, deletions: 0, first: key, last: key });
    omitted.count++;
    if (action === "delete") omitted.deletions++;
    if (key < omitted.first) omitted.first = key;
    const last = rangeEnd > key ? rangeEnd : key;
    if (rangeEnd === "\0") omitted.last = undefined;
    else if (omitted.last !== undefined && last > omitted.last) omitted.last = last;
  }
}

/** Returns the first bytes of a key as a JSON string of printable text. */
function quote(key: ByteString, maxBytes: number): string {
  const start = key.slice(0, maxBytes);
  return MAY_NEED_ESCAPE.test(start) ? JSON.stringify(keyText(start)) : `"${start}"`;
}

/** Like `quote`, for a name. Clients choose names as freely as keys. */
function quoteName(name: string): string {
  const start = name.slice(0, MAX_NAME_BYTES);
  return MAY_NEED_ESCAPE.test(start) ? quote(byteString(Buffer.from(start)), MAX_NAME_BYTES) : `"${start}"`;
}
