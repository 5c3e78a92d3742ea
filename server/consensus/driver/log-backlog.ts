import type { Index, Term } from "../../lib/base/ids.ts";
import { messageOf } from "../../lib/base/message-of.ts";
import type { Logger } from "../../lib/ports/logger.ts";
import type { Entry } from "../../lib/proto/raft-message.ts";
import { payloadSize } from "../../lib/proto/payload-size.ts";
import { limitEntries } from "../raft/limit-entries.ts";
import type { MemoryStorage } from "../raft/memory-storage.ts";
import { ENTRY_OVERHEAD_BYTES, type WalCursor } from "../../storage/wal/wal-cursor.ts";
import type { Wal } from "../../storage/wal/wal.ts";

/** Entries are read in chunks of this size, which equals the size limit of an append message. */
const CHUNK_BYTES = 1024 * 1024;
const READ_AHEAD_BYTES = 4 * CHUNK_BYTES;
/** Enough readers for six followers at different positions. */
const MAX_READERS = 6;

export interface LogBacklogOptions {
  readonly wal: Pick<Wal, "cursor">;
  readonly log: Pick<MemoryStorage, "firstIndex">;
  readonly logger: Logger;
  /** Called when a read from disk has finished, so that Raft can try again. */
  readonly onLoaded: () => void;
}

/** One follower's place in the WAL. */
interface Reader {
  readonly cursor: WalCursor;
  /** The index of the first element of `entries`, also while that is empty. */
  first: Index;
  entries: readonly Entry[];
  isLoading: boolean;
}

/** Serves the applied entries that precede the in-memory log, by reading them from the WAL. */
export class LogBacklog {
  readonly #options: LogBacklogOptions;
  /** The readers, with the most recently used one last. */
  #readers: readonly Reader[] = [];
  #after: Index = Infinity;
  /** The last entry that the WAL has failed to give. A follower that needs it gets a snapshot. */
  #unreadable: Index = 0;

  constructor(options: LogBacklogOptions) {
    this.#options = options;
  }

  /** The index of the first entry. Undefined if the backlog is empty. */
  get firstIndex(): Index | undefined {
    // A follower also needs the term of the entry before its next one.
    const first = Math.max(this.#after, this.#unreadable + 1) + 1;
    return first < this.#options.log.firstIndex() ? first : undefined;
  }

  /** Makes the backlog begin after this entry, which the WAL must hold. Infinity empties it. */
  beginAfter(index: Index): void {
    this.#after = index;
    if (this.#readers.length === 0) return;
    const isEmpty = this.firstIndex === undefined;
    this.#readers = this.#readers.filter((reader) => !isEmpty && nextToLoad(reader) >= index);
  }

  /** Returns a term like `Storage.term`. If the entry is not in memory, it starts to read it. */
  term(index: Index): Term | undefined {
    if (index + 1 < (this.firstIndex ?? Infinity) || index >= this.#options.log.firstIndex()) return undefined;
    const { first, entries } = this.#readerAt(index);
    return entries[index - first]?.term;
  }

  /** Returns entries like `Storage.entries`. If they are not in memory, it starts to read them and returns none. */
  entries(lo: Index, hi: Index, maxSize: number): readonly Entry[] | undefined {
    if (lo < (this.firstIndex ?? Infinity)) return undefined;
    const { first, entries } = this.#readerAt(lo - 1);
    return limitEntries(entries.slice(lo - first, hi - first), maxSize);
  }

  /** Returns a reader whose first entry is `index`, and lets it read ahead. */
  #readerAt(index: Index): Reader {
    const reader = this.#nearestReader(index) ?? this.#openReader(index);
    skipTo(reader, index);
    this.#markAsUsed(reader);
    if (!reader.isLoading) void this.#readAhead(reader);
    return reader;
  }

  /**
   * Finds a reader that holds this entry or loads it next. The nearest one loses the fewest entries, which another
   * follower may still need.
   */
  #nearestReader(index: Index): Reader | undefined {
    const candidates = this.#readers.filter((reader) => reader.first <= index && index <= nextToLoad(reader));
    return candidates.toSorted((a, b) => a.first - b.first).at(-1);
  }

  #openReader(index: Index): Reader {
    return { cursor: this.#options.wal.cursor(index), first: index, entries: [], isLoading: false };
  }

  /** Makes a reader the most recently used one. If there are too many, the least recently used one is dropped. */
  #markAsUsed(reader: Reader): void {
    const others = this.#readers.filter((other) => other !== reader);
    this.#readers = [...others, reader].slice(-MAX_READERS);
  }

  async #readAhead(reader: Reader): Promise<void> {
    const { log, logger, onLoaded } = this.#options;
    // The first entry has been sent already, and may be large.
    const isFull = (): boolean =>
      reader.entries.length > 1 &&
      payloadSize(reader.entries) + reader.entries.length * ENTRY_OVERHEAD_BYTES >= READ_AHEAD_BYTES;
    reader.isLoading = true;
    while (this.#readers.includes(reader) && nextToLoad(reader) < log.firstIndex() && !isFull()) {
      try {
        const loaded = await reader.cursor.read(log.firstIndex() - 1, CHUNK_BYTES);
        reader.entries = reader.entries.concat(loaded);
      } catch (error) {
        if (!this.#readers.includes(reader)) return;
        this.#readers = this.#readers.filter((other) => other !== reader);
        this.#unreadable = Math.max(this.#unreadable, nextToLoad(reader));
        logger.warn("failed to read old entries from the WAL; sending a snapshot instead", { error: messageOf(error) });
      }
      onLoaded();
    }
    reader.isLoading = false;
  }
}

function nextToLoad({ first, entries }: Reader): Index {
  return first + entries.length;
}

/** Drops a reader's entries before `index`. */
function skipTo(reader: Reader, index: Index): void {
  if (index === reader.first) return;
  reader.entries = reader.entries.slice(index - reader.first);
  reader.first = index;
}
