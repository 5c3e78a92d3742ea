import { closeSync, openSync, readdirSync, readFileSync, writeSync } from "node:fs";
import { join } from "node:path";

/** Returns the paths of the files under a folder whose names end with the suffix. */
export function filesEndingWith(folder: string, suffix: string): readonly string[] {
  return readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile() && entry.name.endsWith(suffix))
    .map(({ parentPath, name }) => join(parentPath, name))
    .toSorted();
}

/** Overwrites bytes in place, so that a member that has the file open sees them. */
export function overwrite(file: string, offset: number, bytes: Uint8Array): void {
  const descriptor = openSync(file, "r+");
  writeSync(descriptor, bytes, 0, bytes.length, offset);
  closeSync(descriptor);
}

/** Returns the first file with the suffix that contains the text, and the offset of the text. */
export function findText(
  folder: string,
  suffix: string,
  text: string | Uint8Array,
): { readonly file: string; readonly offset: number } | undefined {
  return filesEndingWith(folder, suffix)
    .map((file) => ({ file, offset: readFileSync(file).indexOf(text) }))
    .find(({ offset }) => offset >= 0);
}

/** Flips the lowest bit of the text's last byte in a file with the suffix, and returns that file. */
export function flipBit(folder: string, suffix: string, text: string | Uint8Array): string {
  const found = findText(folder, suffix, text);
  if (!found) throw new Error(`no ${suffix} file in ${folder} contains ${String(text)}`);
  const bytes = Buffer.from(text);
  overwrite(found.file, found.offset + bytes.length - 1, Uint8Array.of((bytes.at(-1) ?? 0) ^ 1));
  return found.file;
}

/** Returns the bytes with which the pointer to a revision's first record begins, if that is a put in the first value file. */
export function pointerBytes(revision: number): Uint8Array {
  return new Uint8Array(Uint32Array.of(0, revision, 0, 1).buffer);
}
