import { join } from "node:path";
import { hexId, type Index, type NodeId } from "../../../lib/base/ids.ts";
import { messageOf } from "../../../lib/base/message-of.ts";
import type { Disk } from "../../../lib/ports/disk.ts";
import type { Logger } from "../../../lib/ports/logger.ts";
import { readSmallFile, writeDurableFile } from "../../../storage/disk/durable-file.ts";

/**
 * The file has the form `{"MEMBER_ID": "LOG_ID", …, "first": {"MEMBER_ID": "LOG_ID", …}, "applied": {"MEMBER_ID":
 * INDEX, …}}`.
 */
const PEERS_FILE = "peers.json";
/** The number of removed members whose records stay, in case one of them starts again from an older copy of its data. */
export const MAX_REMOVED_LOGS = 16;

interface KnownLog {
  readonly log: string;
  /** The log ID that the peer had when it bootstrapped the cluster, if this member has seen it. */
  readonly first: string | undefined;
  /**
   * The peer's applied index. It is kept when the log ID changes, because the peer's earlier acknowledgments remain
   * valid after it gets a new disk.
   */
  applied: Index;
}

/**
 * Records each peer's log ID and applied index. A log ID is a random number that a member generates when it creates its
 * WAL.
 *
 * A peer that reconnects with a different log ID has lost its disk. A peer that reconnects with a shorter log is
 * running on an older copy of its data. In both cases, the peer has lost writes that it acknowledged. Updates are
 * written to disk asynchronously.
 */
export class KnownLogs {
  readonly #disk: Disk;
  readonly #path: string;
  readonly #logger: Logger;
  readonly #logs = new Map<string, KnownLog>();
  #pendingWrite: Promise<void> = Promise.resolve();
  #isWriteQueued = false;
  #hasLastWriteFailed = false;

  private constructor(disk: Disk, path: string, logger: Logger) {
    this.#disk = disk;
    this.#path = path;
    this.#logger = logger;
  }

  /** Loads the file. If it cannot be parsed, it is treated as empty, and the peers are recorded again. */
  static async read(disk: Disk, memberFolder: string, logger: Logger): Promise<KnownLogs> {
    const path = join(memberFolder, PEERS_FILE);
    const knownLogs = new KnownLogs(disk, path, logger);
    const content = (await readSmallFile(disk, path)) ?? "{}";
    try {
      const { first, applied, ...logs } = JSON.parse(content) as {
        readonly first?: Record<string, string>;
        readonly applied?: Record<string, Index>;
      };
      for (const [id, log] of Object.entries<string>(logs))
        knownLogs.#logs.set(id, { log, first: first ? first[id] : log, applied: applied?.[id] ?? 0 });
    } catch (error) {
      logger.warn("failed to read the recorded WAL identities of the other members", { path, error: messageOf(error) });
    }
    return knownLogs;
  }

  logId(member: NodeId): string | undefined {
    return this.#logs.get(hexId(member))?.log;
  }

  bootstrapLogId(member: NodeId): string | undefined {
    return this.#logs.get(hexId(member))?.first;
  }

  appliedIndex(member: NodeId): Index {
    return this.#logs.get(hexId(member))?.applied ?? 0;
  }

  recordLogId(member: NodeId, log: string, isBootstrapLog: boolean): void {
    this.#logs.set(hexId(member), {
      log,
      first: isBootstrapLog ? log : this.bootstrapLogId(member),
      applied: this.appliedIndex(member),
    });
    this.#scheduleWrite();
  }

  recordAppliedIndex(member: NodeId, applied: Index): void {
    const knownLog = this.#logs.get(hexId(member));
    if (!knownLog || knownLog.applied === applied) return;
    knownLog.applied = applied;
    this.#scheduleWrite();
  }

  /**
   * Drops the records of removed members, except for the newest. Those of the initial members stay too, because such a
   * member may bootstrap again at any time.
   */
  forgetRemoved(isRemoved: (member: NodeId) => boolean): void {
    const removed = [...this.#logs].filter(
      ([id, { first }]) => first === undefined && /^[0-9a-f]+$/.test(id) && isRemoved(BigInt(`0x${id}`)),
    );
    for (const [id] of removed.slice(0, -MAX_REMOVED_LOGS)) this.#logs.delete(id);
    if (removed.length > MAX_REMOVED_LOGS) this.#scheduleWrite();
  }

  /** Schedules a write. One write runs at a time, and at most one more is queued. */
  #scheduleWrite(): void {
    if (this.#isWriteQueued) return;
    this.#isWriteQueued = true;
    this.#pendingWrite = this.#pendingWrite.then(() => this.#write());
  }

  async #write(): Promise<void> {
    this.#isWriteQueued = false;
    const byMember = (field: keyof KnownLog) =>
      Object.fromEntries([...this.#logs].map(([id, knownLog]) => [id, knownLog[field]]));
    const text = JSON.stringify({ ...byMember("log"), first: byMember("first"), applied: byMember("applied") });
    try {
      await writeDurableFile(this.#disk, this.#path, `${text}\n`);
      this.#hasLastWriteFailed = false;
    } catch (error) {
      if (!this.#hasLastWriteFailed)
        this.#logger.warn("failed to record the WAL identities of the other members", { error: messageOf(error) });
      this.#hasLastWriteFailed = true;
    }
  }
}
