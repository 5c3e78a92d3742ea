import { readdirSync, readFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { must } from "#/server/lib/base/assert.ts";
import { systemCalls } from "#/test/support/processes/system-calls.ts";

/** The arguments with which strace records what `crashStates` needs. */
export const STRACE_ARGUMENTS = [
  "-fqqyxx",
  "--string-limit=1000000",
  "--signal=none",
  "--trace=/^(openat|write|pwrite64|writev|pwritev|fsync|fdatasync|rename|renameat2?|unlink|unlinkat)$",
];

export type Files = ReadonlyMap<string, Buffer>;

export interface CrashState {
  readonly description: string;
  readonly files: Files;
  /** The last text that the process had written to its standard output. */
  readonly printed: string;
}

interface Inode {
  bytes: Buffer;
  syncedBytes: Buffer;
}

export function readFiles(folder: string): Files {
  return new Map(readdirSync(folder).map((name) => [name, readFileSync(join(folder, name))]));
}

/**
 * Replays a process's system calls on the files of one folder, and yields what a crash after each call can leave. A kill
 * keeps everything. A power failure keeps all, half or none of the unsynced bytes of the files. It also undoes any number
 * of the latest changes of names, back to the last sync, as on a file system with a journal.
 */
export function* crashStates(trace: string, folder: string, before: Files): Generator<CrashState> {
  /** The folder's entries since the last one that is durable. */
  let listings = [new Map([...before].map(([name, bytes]): [string, Inode] => [name, { bytes, syncedBytes: bytes }]))];
  let printed = "";
  for (const { text } of systemCalls(trace)) {
    const call = text.split("(", 1).join();
    // With -xx, a descriptor's path is in angle brackets and a string in quotes, both in hexadecimal.
    const strings = [...text.matchAll(/(?<!AT_FDCWD)[<"]((?:\\x\w\w)+)[>"]/g)].map(([, hex = ""]) =>
      Buffer.from(hex.replaceAll("\\x", ""), "hex"),
    );
    const path = strings[0]?.toString() ?? "";
    if (text.startsWith("write(1<")) printed = must(strings[1]).toString();
    else if (/ = -1 /.test(text) || (path !== folder && dirname(path) !== folder)) continue;
    else if (path === folder) listings = call === "fsync" ? listings.slice(-1) : listings;
    else listings = applyCall(listings, call, text, strings);
    for (const [index, listing] of listings.entries()) {
      for (const kept of [1, 0.5, 0]) {
        const files = new Map([...listing].map(([name, inode]) => [name, survivingBytes(inode, kept)]));
        const lost = `${String(listings.length - 1 - index)} changes of names and ${String(100 - kept * 100)}% of unsynced bytes`;
        yield { description: `after ${call} ${basename(path)}, without ${lost}`, files, printed };
      }
    }
  }
}

function applyCall(listings: Map<string, Inode>[], call: string, text: string, [path, other]: readonly Buffer[]) {
  const name = basename(must(path).toString());
  const listing = new Map(must(listings.at(-1)));
  const inode = listing.get(name);
  if (call === "openat") {
    if (!text.includes("O_CREAT") || (inode && !text.includes("O_TRUNC"))) return listings;
    listing.set(name, { bytes: Buffer.alloc(0), syncedBytes: Buffer.alloc(0) });
  } else if (call.startsWith("rename")) {
    listing.set(basename(must(other).toString()), must(inode));
    listing.delete(name);
  } else if (call.startsWith("unlink")) listing.delete(name);
  else if (call === "write" || (call === "pwrite64" && text.includes(`, ${String(inode?.bytes.length)}) = `))) {
    must(inode).bytes = Buffer.concat([must(inode).bytes, must(other)]);
    return listings;
  } else if (call.endsWith("sync")) {
    // The path is that of a subfolder.
    if (!inode) return listings;
    inode.syncedBytes = inode.bytes;
    // The sync of a new file also commits its creation.
    return listings.slice(listings.findIndex((entries) => entries.get(name) === inode));
  } else throw new Error(`the replay lacks this call: ${text}`);
  return [...listings, listing];
}

function survivingBytes({ bytes, syncedBytes }: Inode, kept: number): Buffer {
  return bytes.subarray(0, syncedBytes.length + Math.floor((bytes.length - syncedBytes.length) * kept));
}
