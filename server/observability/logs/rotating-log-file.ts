import { closeSync, fstatSync, mkdirSync, openSync, statSync } from "node:fs";
import { dirname } from "node:path";
import type { LogOutput } from "../../lib/ports/log-output.ts";
import { writeUnlessFull } from "./write-unless-full.ts";
import { APPEND_FLAGS } from "./line-outputs.ts";
import { rotateLogFile, type BackupRules } from "./log-backups.ts";

/** The settings for when a log file is rotated and how its backups are kept. */
export interface LogFileRotation extends BackupRules {
  /** The file is rotated before a line that would make it larger than this. */
  readonly maxBytes: number;
}

/**
 * An output file of the logger, which may also be a named pipe or a device. With `rotation`, a regular file is rotated
 * by size and its folder is created, as etcd does with lumberjack. The existing rotation libraries write from a worker
 * or a stream, and would lose the last lines of a process that exits abruptly.
 */
export class RotatingLogFile implements LogOutput {
  readonly #path: string;
  readonly #rotation: LogFileRotation | undefined;
  /**
   * Undefined if the file was closed and could not be reopened. The old descriptor number may belong to another file by
   * then.
   */
  #descriptor: number | undefined;
  #bytes = 0;
  #maxBytes = Infinity;
  /** Undefined unless the open file is a regular one. */
  #inode: number | undefined;

  /** Opens the file for appending. Throws the system's error if the file is not writable. */
  constructor(path: string, rotation?: LogFileRotation) {
    this.#path = path;
    this.#rotation = rotation;
    this.#open();
  }

  write(bytes: Uint8Array): number {
    if (this.#isLost()) this.close();
    if (this.#bytes > 0 && this.#bytes + bytes.length > this.#maxBytes) this.#rotate();
    const descriptor = this.#descriptor ?? this.#open();
    const count = descriptor === undefined ? 0 : writeUnlessFull(descriptor, bytes);
    this.#bytes += count;
    return count;
  }

  close(): void {
    const descriptor = this.#descriptor;
    this.#descriptor = undefined;
    this.#bytes = 0;
    if (descriptor !== undefined) closeSync(descriptor);
  }

  /** Returns undefined for a named pipe that has no reader yet. */
  #open(): number | undefined {
    if (this.#rotation) mkdirSync(dirname(this.#path), { recursive: true, mode: 0o755 });
    try {
      this.#descriptor = openSync(this.#path, APPEND_FLAGS, 0o600);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === "ENXIO" && statSync(this.#path).isFIFO()) return undefined;
      throw error;
    }
    const stats = fstatSync(this.#descriptor);
    this.#bytes = stats.size;
    this.#inode = stats.isFile() ? stats.ino : undefined;
    this.#maxBytes = this.#rotation && stats.isFile() ? this.#rotation.maxBytes : Infinity;
    return this.#descriptor;
  }

  /** Checks whether the file was deleted, renamed or replaced. It stays in use until its path is writable again. */
  #isLost(): boolean {
    if (this.#inode === undefined || this.#descriptor === undefined) return false;
    try {
      if (statSync(this.#path, { throwIfNoEntry: false })?.ino === this.#inode) return false;
      closeSync(openSync(this.#path, APPEND_FLAGS, 0o600));
      return true;
    } catch {
      return false;
    }
  }

  #rotate(): void {
    this.close();
    // Someone may have removed the file or its folder.
    if (this.#rotation && statSync(this.#path, { throwIfNoEntry: false }))
      rotateLogFile(this.#path, this.#rotation, new Date());
  }
}
