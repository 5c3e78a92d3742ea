import { join } from "node:path";
import { hexId, type Index, type NodeId } from "../../base/ids.ts";
import { messageOf } from "../../base/message-of.ts";
import type { Disk } from "../../ports/disk.ts";
import type { Logger } from "../../ports/logger.ts";
import { readSmallFile, writeDurableFile } from "../durable-file.ts";

/** `{"MEMBER": "LOG", …, "first": {"MEMBER": "LOG", …}, "applied": {"MEMBER": INDEX, …}}` */
const FILE = "peers.json";

interface KnownLog {
  readonly log: string;
  /** The one that it founded the cluster with, if this member has seen that. */
  readonly first: string | undefined;
  /** Of the member: a new disk does not take back what was acknowledged. */
  applied: Index;
}

/**
 * Which log each of the other members has, as a random number that it got at its first start, and how far it had applied it. A member
 * that comes back with another log has lost its disk, and one with a shorter log runs on an older copy: either has forgotten what it
 * acknowledged. What is learned is on disk a little later.
 */
export class KnownLogs {
  readonly #disk: Disk;
  readonly #path: string;
  readonly #logger: Logger;
  readonly #logs = new Map<string, KnownLog>();
  #writing: Promise<void> = Promise.resolve();
  #willWrite = false;
  #isFailing = false;

  private constructor(disk: Disk, path: string, logger: Logger) {
    this.#disk = disk;
    this.#path = path;
    this.#logger = logger;
  }

  /** A file that cannot be read counts as none: the members are learned again. */
  static async read(disk: Disk, memberFolder: string, logger: Logger): Promise<KnownLogs> {
    const path = join(memberFolder, FILE);
    const known = new KnownLogs(disk, path, logger);
    const content = (await readSmallFile(disk, path)) ?? "{}";
    try {
      const { first, applied, ...logs } = JSON.parse(content) as {
        readonly first?: Record<string, string>;
        readonly applied?: Record<string, Index>;
      };
      for (const [id, log] of Object.entries<string>(logs))
        known.#logs.set(id, { log, first: first ? first[id] : log, applied: applied?.[id] ?? 0 });
    } catch (error) {
      logger.warn("failed to read the recorded WAL identities of the other members", { path, error: messageOf(error) });
    }
    return known;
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
    this.#save();
  }

  recordAppliedIndex(member: NodeId, applied: Index): void {
    const known = this.#logs.get(hexId(member));
    if (!known || known.applied === applied) return;
    known.applied = applied;
    this.#save();
  }

  /** One write at a time, and at most one that waits. */
  #save(): void {
    if (this.#willWrite) return;
    this.#willWrite = true;
    this.#writing = this.#writing.then(() => this.#write());
  }

  async #write(): Promise<void> {
    this.#willWrite = false;
    const byMember = (field: keyof KnownLog) =>
      Object.fromEntries([...this.#logs].map(([id, known]) => [id, known[field]]));
    const text = JSON.stringify({ ...byMember("log"), first: byMember("first"), applied: byMember("applied") });
    try {
      await writeDurableFile(this.#disk, this.#path, `${text}\n`);
      this.#isFailing = false;
    } catch (error) {
      if (!this.#isFailing)
        this.#logger.warn("failed to record the WAL identities of the other members", { error: messageOf(error) });
      this.#isFailing = true;
    }
  }
}
