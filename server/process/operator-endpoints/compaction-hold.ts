import { join } from "node:path";
import { hexId, type ClusterId, type Revision } from "../../lib/base/ids.ts";
import { messageOf } from "../../lib/base/message-of.ts";
import { readSmallFile, writeDurableFile } from "../../storage/disk/durable-file.ts";
import type { Disk } from "../../lib/ports/disk.ts";
import type { Logger } from "../../lib/ports/logger.ts";

const HOLD_FILE = "compaction-hold.json";

/** The operator's signed request to set or end a hold. The file holds the last one that the member accepted. */
export interface HoldRequest {
  readonly podUid: string;
  /** In hex. A revision means nothing in another cluster, such as the one that a restore leaves on this volume. */
  readonly etcdClusterId: string;
  /** It rises with every request, so that a recorded request cannot be replayed. */
  readonly sequence: number;
  /** The last revision that every archive has. Without it, nothing is held. */
  readonly revision?: Revision | undefined;
  /** The same for the other site's archives alone. The operator reads it back while it cannot reach that site. */
  readonly partnerRevision?: Revision | undefined;
}

/** The field `compactionHold` of a running member's identity. */
export type HoldReport = Pick<HoldRequest, "sequence" | "revision" | "partnerRevision">;

export interface CompactionHoldOptions {
  readonly disk: Disk;
  /** The root of the volume. */
  readonly folder: string;
  readonly podUid: string;
  readonly logger: Logger;
}

/**
 * Keeps the revision beyond which automatic compaction waits for the cluster's archives. Every member has its own copy
 * on its volume, so the hold outlasts a leader change and a restart without the operator.
 */
export class CompactionHold {
  readonly #options: CompactionHoldOptions;
  #current: HoldRequest | undefined;
  #isSaving = false;

  private constructor(options: CompactionHoldOptions, stored: HoldRequest | undefined) {
    this.#options = options;
    this.#current = stored;
  }

  /** Reads the volume's hold. An unreadable one does not stop the member, because the operator sends it again. */
  static async open(options: CompactionHoldOptions): Promise<CompactionHold> {
    const path = join(options.folder, HOLD_FILE);
    try {
      const text = await readSmallFile(options.disk, path);
      return new CompactionHold(options, text === undefined ? undefined : parseHoldRequest(text));
    } catch (error) {
      options.logger.warn("failed to read the compaction hold", { path, error: messageOf(error) });
      return new CompactionHold(options, undefined);
    }
  }

  /** Returns the hold that applies to this cluster. */
  report(clusterId: ClusterId): HoldReport {
    const { etcdClusterId, sequence = 0, revision, partnerRevision } = this.#current ?? {};
    return etcdClusterId === hexId(clusterId) ? { sequence, revision, partnerRevision } : { sequence };
  }

  /**
   * Applies a request whose signature has been verified. Returns the reason if it is rejected. The file is written in
   * the background, so that a stalled disk does not delay the operator.
   */
  offer(request: HoldRequest): string | undefined {
    if (request.podUid !== this.#options.podUid) return "the request is for another pod";
    if (request.sequence <= (this.#current?.sequence ?? 0)) return "the request is not newer than the last one";
    this.#current = request;
    if (!this.#isSaving) void this.#save();
    return undefined;
  }

  /** Writes until the file has the newest request. After a failure, the hold still applies until the process exits. */
  async #save(): Promise<void> {
    const { disk, folder, logger } = this.#options;
    const path = join(folder, HOLD_FILE);
    this.#isSaving = true;
    let attempted: HoldRequest | undefined;
    while (attempted !== this.#current) {
      attempted = this.#current;
      await writeDurableFile(disk, path, `${JSON.stringify(attempted)}\n`).catch((error: unknown) => {
        logger.warn("failed to write the compaction hold", { path, error: messageOf(error) });
      });
    }
    this.#isSaving = false;
  }
}

/** Parses a request. Throws a SyntaxError if it is invalid. */
export function parseHoldRequest(text: string): HoldRequest {
  const fields = (JSON.parse(text) ?? {}) as Readonly<Record<string, unknown>>;
  const { podUid, etcdClusterId, sequence, revision, partnerRevision } = fields;
  const hasIds = typeof podUid === "string" && typeof etcdClusterId === "string";
  if (hasIds && isCount(sequence) && isOptionalCount(revision) && isOptionalCount(partnerRevision))
    return { podUid, etcdClusterId, sequence, revision, partnerRevision };
  throw new SyntaxError(
    "a compaction hold must have podUid, etcdClusterId and sequence, and its revisions must be whole numbers",
  );
}

function isOptionalCount(value: unknown): value is number | undefined {
  return value === undefined || isCount(value);
}

function isCount(value: unknown): value is number {
  return Number.isSafeInteger(value) && Number(value) >= 0;
}
