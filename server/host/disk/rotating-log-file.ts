import { closeSync, fstatSync, openSync, writeSync } from "node:fs";
import { rotateLogFile, type BackupRules } from "./log-backups.ts";

/** When a file is put aside, and what becomes of the ones that were. */
export interface LogFileRotation extends BackupRules {
  /** A file that the next line would make larger is put aside first. */
  readonly maxBytes: number;
}

/**
 * An output file of the logger. Lines are appended synchronously, so the line that explains an exit is not lost. With
 * `rotation`, the file is rotated by size, as etcd does with lumberjack. The existing rotation libraries write from a
 * worker or a stream, and would lose the last lines of a process that exits abruptly.
 */
export class RotatingLogFile {
  readonly #path: string;
  readonly #rotation: LogFileRotation | undefined;
  /** Undefined: it was closed, and could not be opened again. Its number may be another file's by now. */
  #descriptor: number | undefined;
  #bytes = 0;
  /** The last line is there in part. */
  #isTorn = false;

  /** Opens it, at its end. Throws the system's error if it cannot be written. */
  constructor(path: string, rotation?: LogFileRotation) {
    this.#path = path;
    this.#rotation = rotation;
    this.#open();
  }

  /** Appends a line, its end included. A line that a full disk does not take is lost, as with etcd: that is no reason to end. */
  write(line: string): void {
    try {
      this.#append(Buffer.from(this.#isTorn ? `\n${line}` : line));
    } catch {
      // The next line may find room.
    }
  }

  close(): void {
    const descriptor = this.#descriptor;
    this.#descriptor = undefined;
    this.#bytes = 0;
    if (descriptor !== undefined) closeSync(descriptor);
  }

  #open(): number {
    const descriptor = openSync(this.#path, "a", 0o600);
    this.#descriptor = descriptor;
    this.#bytes = fstatSync(descriptor).size;
    return descriptor;
  }

  #append(bytes: Uint8Array): void {
    const { maxBytes } = this.#rotation ?? { maxBytes: Infinity };
    if (this.#bytes > 0 && this.#bytes + bytes.length > maxBytes) this.#rotate();
    const descriptor = this.#descriptor ?? this.#open();
    for (let written = 0; written < bytes.length;) {
      const count = writeSync(descriptor, bytes, written);
      written += count;
      this.#bytes += count;
      this.#isTorn = written < bytes.length;
    }
  }

  #rotate(): void {
    this.close();
    if (this.#rotation) rotateLogFile(this.#path, this.#rotation, new Date());
    this.#open();
  }
}
