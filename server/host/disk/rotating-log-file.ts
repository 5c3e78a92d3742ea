import { closeSync, fstatSync, openSync, writeSync } from "node:fs";
import { rotateLogFile, type BackupRules } from "./log-backups.ts";

/** The settings for when a log file is rotated and how its backups are kept. */
export interface LogFileRotation extends BackupRules {
  /** The file is rotated before a line that would make it larger than this. */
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
  /**
   * Undefined if the file was closed and could not be reopened. The old descriptor number may belong to another file by
   * then.
   */
  #descriptor: number | undefined;
  #bytes = 0;
  /** Whether the last line was written only partially. */
  #hasPartialLine = false;

  /** Opens the file for appending. Throws the system's error if the file is not writable. */
  constructor(path: string, rotation?: LogFileRotation) {
    this.#path = path;
    this.#rotation = rotation;
    this.#open();
  }

  /**
   * Appends a line, which must include its newline. If the disk is full, the line is dropped and the process keeps
   * running, as in etcd.
   */
  write(line: string): void {
    try {
      this.#append(Buffer.from(this.#hasPartialLine ? `\n${line}` : line));
    } catch {
      // The disk may have space again for the next line.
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
      this.#hasPartialLine = written < bytes.length;
    }
  }

  #rotate(): void {
    this.close();
    if (this.#rotation) rotateLogFile(this.#path, this.#rotation, new Date());
    this.#open();
  }
}
