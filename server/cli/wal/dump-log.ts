import type { Index } from "../../lib/base/ids.ts";
import { nodeDisk } from "../../storage/disk/node-disk.ts";
import { DiskError } from "../../lib/ports/disk-error.ts";
import { hasRequest } from "../../lib/proto/entry-request.ts";
import type { Entry } from "../../lib/proto/raft-message.ts";
import { varintSize, WireWriter } from "../../lib/proto/wire.ts";
import { CommittedEntries } from "../../storage/wal/committed-entries.ts";
import { readWal } from "../../storage/wal/wal-contents.ts";
import { WalError } from "../../storage/wal/wal-error.ts";
import { pause } from "../../lib/timers/pause.ts";
import { CommandError } from "../command-error.ts";
import { describeEntry } from "./describe-entry.ts";
import { StandardOutput } from "../io/standard-output.ts";

/** The output format: length-prefixed binary requests, or human-readable lines. */
export type DumpFormat = "requests" | "text";

/**
 * The maximum number of attempts to read the WAL. A read can fail temporarily if a running member is in the middle of a
 * write or removes a segment file.
 */
const MAX_ATTEMPTS = 3;
const RETRY_PAUSE_MS = 200;

/**
 * Writes the committed entries of a WAL to standard output. The text format also lists the uncommitted entries. This
 * function does not modify the WAL and takes no lock.
 */
export async function dumpLog(walFolder: string, format: DumpFormat): Promise<void> {
  const output = new StandardOutput();
  const printer = format === "text" ? textPrinter(output) : requestPrinter(output);
  try {
    let lastPrintedIndex: Index = 0;
    for (let attempt = 1; ; attempt++) {
      const entries = new CommittedEntries(printer, lastPrintedIndex);
      try {
        await readWal(nodeDisk, walFolder, entries.visit);
        const missingRange = entries.finish();
        if (missingRange)
          throw new WalError(
            `entries ${missingRange.from} to ${missingRange.to} were committed but are missing from the log`,
            walFolder,
          );
        for (const entry of entries.uncommitted) printer.uncommitted(entry);
        return;
      } catch (error) {
        const mayBeTransient = error instanceof WalError || (error instanceof DiskError && lastPrintedIndex > 0);
        if (!mayBeTransient || attempt === MAX_ATTEMPTS) throw error;
        lastPrintedIndex = entries.deliveredIndex;
        await pause(RETRY_PAUSE_MS);
      }
    }
  } finally {
    output.flush();
  }
}

interface Printer {
  readonly entry: (entry: Entry) => void;
  readonly gap: (from: Index, to: Index) => void;
  readonly uncommitted: (entry: Entry) => void;
}

/** Returns a printer that writes only the requests, each preceded by its length as a varint. */
function requestPrinter(output: StandardOutput): Printer {
  return {
    entry: (entry) => {
      if (!hasRequest(entry)) return;
      const { data } = entry;
      const lengthPrefix = new WireWriter(new Uint8Array(varintSize(data.length)));
      lengthPrefix.varint(data.length);
      output.write(lengthPrefix.buffer);
      output.write(data);
    },
    gap: (from, to) => {
      throw new CommandError(
        `entries ${from} to ${to} have been compacted into a snapshot, so the requests since index 1 ` +
          'cannot be printed: use "--format text" to print the remaining entries',
      );
    },
    uncommitted: () => {},
  };
}

function textPrinter(output: StandardOutput): Printer {
  const printLine = (entry: Entry, suffix: string): void => {
    const { type, json } = describeEntry(entry);
    output.write(Buffer.from(`${entry.index}\t${entry.term}\t${type}${suffix}\t${json}\n`));
  };
  return {
    entry: (entry) => printLine(entry, ""),
    gap: (from, to) => output.write(Buffer.from(`${from}-${to}\t-\tsnapshot\t{}\n`)),
    uncommitted: (entry) => printLine(entry, " (uncommitted)"),
  };
}
