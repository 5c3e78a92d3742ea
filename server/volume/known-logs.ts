import { join } from "node:path";
import { hexId, type Index, type NodeId } from "../base/ids.ts";
import { messageOf } from "../base/message-of.ts";
import type { Disk } from "../ports/disk.ts";
import type { Logger } from "../ports/logger.ts";
import { readSmallFile, writeDurableFile } from "./durable-file.ts";

/** `{"MEMBER": "LOG", …, "applied": {"LOG": INDEX, …}}` */
const FILE = "peers.json";

/**
 * Which log each of the other members has, as a random number that it got at its first start, and how far it had applied it. A member
 * that comes back with another log has lost its disk, and one with a shorter log runs on an older copy: either has forgotten what it
 * acknowledged. What is learned is on disk a little later.
 */
export class KnownLogs {
  readonly #disk: Disk;
  readonly #path: string;
  readonly #logger: Logger;
  readonly #logs = new Map<string, { readonly log: string; applied: Index }>();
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
      const { applied, ...logs } = JSON.parse(content) as { readonly applied?: Record<string, Index> };
      for (const [id, log] of Object.entries<string>(logs)) known.#logs.set(id, { log, applied: applied?.[log] ?? 0 });
    } catch (error) {
      logger.warn("what is known of the other members' logs cannot be read", { path, error: messageOf(error) });
    }
    return known;
  }

  of(member: NodeId): string | undefined {
    return this.#logs.get(hexId(member))?.log;
  }

  appliedBy(member: NodeId): Index {
    return this.#logs.get(hexId(member))?.applied ?? 0;
  }

  learn(member: NodeId, log: string): void {
    this.#logs.set(hexId(member), { log, applied: 0 });
    this.#save();
  }

  learnApplied(member: NodeId, applied: Index): void {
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
    const logs = Object.fromEntries([...this.#logs].map(([id, { log }]) => [id, log]));
    const applied = Object.fromEntries([...this.#logs.values()].map((known) => [known.log, known.applied]));
    try {
      await writeDurableFile(this.#disk, this.#path, `${JSON.stringify({ ...logs, applied })}\n`);
      this.#isFailing = false;
    } catch (error) {
      if (!this.#isFailing)
        this.#logger.warn("failed to write down the other members' logs", { error: messageOf(error) });
      this.#isFailing = true;
    }
  }
}
