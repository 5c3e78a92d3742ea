import { rowKey, REVISION_BYTES, TOMBSTONE_BYTES, type RevisionKey } from "../../../storage/backend/revision.ts";
import type { Store } from "../../../storage/backend/store.ts";
import { must } from "../../../lib/base/assert.ts";
import { byteString } from "../../../lib/base/byte-string.ts";
import { crc32c } from "../../../lib/base/crc32c.ts";
import { DomainError } from "../../../lib/base/domain-error.ts";
import type { NodeId } from "../../../lib/base/ids.ts";
import type { Pins } from "../../../lib/base/pins.ts";
import type { Replica } from "../../data-dir/replica.ts";
import { decodeRecord } from "../../../state/mvcc/record-codec.ts";
import type { TreeIndex } from "../../../state/mvcc/tree-index.ts";
import { DamageError, isUnreadable, unlessUnreadable } from "../../../lib/ports/damage-error.ts";
import { DiskError } from "../../../lib/ports/disk-error.ts";
import type { ClusterProgress } from "../../../lib/ports/log.ts";
import type { PeerCalls } from "../../../lib/ports/network.ts";
import { PeerCallError } from "../../../lib/ports/peer-call-error.ts";
import { WireError } from "../../../lib/proto/wire-error.ts";

/** How long a peer may take to send a record. */
const PEER_TIMEOUT_MS = 3000;
/** The maximum number of records that one read looks up at a time, once it has met an unreadable one. */
const MAX_CONCURRENT_RECORDS = 16;

export interface RecordSourceOptions {
  readonly selfId: NodeId;
  readonly replica: Replica;
  /** Keeps the store open while a peer's request reads it. */
  readonly pins: Pins;
  readonly calls: Pick<PeerCalls, "record">;
  readonly clusterProgress: () => Promise<Pick<ClusterProgress, "members">>;
}

/**
 * Reads records from the store, and takes an unreadable one from a peer. A record never changes, so every member that
 * has not compacted it has the same bytes. The store is not repaired, and the damage stays reported.
 */
export class RecordSource {
  readonly #options: RecordSourceOptions;
  /** The peer that sent the last record. It is asked first, so that a slow peer delays only one read. */
  #lastSender: NodeId | undefined;

  constructor(options: RecordSourceOptions) {
    this.#options = options;
  }

  /**
   * Resolves with the records in the order of `revisions`, which must be in the key index. Rejects with the store's
   * error if no peer has an unreadable one.
   */
  async read(store: Store, revisions: readonly RevisionKey[]): Promise<readonly Uint8Array[]> {
    const records = await this.readIfStored(store, revisions);
    return records.map((record) => must(record, "every record in the key index exists in the store"));
  }

  /** Like `read`, but resolves with undefined for a record that a compaction has deleted. */
  async readIfStored(store: Store, revisions: readonly RevisionKey[]): Promise<readonly (Uint8Array | undefined)[]> {
    const rows = await store.getMany(revisions.map(rowKey)).catch(unlessUnreadable);
    if (rows) return rows;
    const records: (Uint8Array | undefined)[] = [];
    for (let from = 0; from < revisions.length; from += MAX_CONCURRENT_RECORDS) {
      const group = revisions.slice(from, from + MAX_CONCURRENT_RECORDS);
      records.push(...(await Promise.all(group.map((revision) => this.#readOne(store, revision)))));
    }
    return records;
  }

  /** Returns this member's own copy of a record for a peer, or undefined if it has no readable one. */
  async readForPeer(revision: RevisionKey): Promise<Uint8Array | undefined> {
    const { replica, pins } = this.#options;
    const inMemory = replica.machine.mvcc.peek(revision);
    if (inMemory) return inMemory;
    const unpin = pins.pin();
    try {
      return (await replica.store.getMany([rowKey(revision)]))[0];
    } catch (error) {
      // The store reports its own failures, and may also have closed.
      if (!(error instanceof DiskError)) throw error;
      return undefined;
    } finally {
      unpin();
    }
  }

  async #readOne(store: Store, revision: RevisionKey): Promise<Uint8Array | undefined> {
    try {
      return (await store.getMany([rowKey(revision)]))[0];
    } catch (error) {
      if (!isUnreadable(error)) throw error;
      return this.#readFromPeers(revision, error);
    }
  }

  async #readFromPeers(revision: RevisionKey, error: DiskError): Promise<Uint8Array> {
    const { replica, calls } = this.#options;
    const { membership, mvcc } = replica.machine;
    const expectedCrc = error instanceof DamageError ? error.expectedCrc : undefined;
    for (const id of await this.#connectedPeers()) {
      const urls = membership.member(id)?.peerUrls ?? [];
      const record = await calls.record(urls, revision, PEER_TIMEOUT_MS).catch(unlessCallFailed);
      if (!record || !matchesIndex(mvcc.index, revision, record)) continue;
      if (expectedCrc !== undefined && crc32c(record) !== expectedCrc) continue;
      this.#lastSender = id;
      return record;
    }
    throw error;
  }

  /** The transport connects only to a peer whose history agrees with this member's. */
  async #connectedPeers(): Promise<readonly NodeId[]> {
    const { selfId, clusterProgress } = this.#options;
    return [...(await clusterProgress()).members]
      .flatMap(([id, { activeSinceMs }]) => (id === selfId || activeSinceMs === undefined ? [] : [id]))
      .toSorted((a, b) => Number(b === this.#lastSender) - Number(a === this.#lastSender));
  }
}

function unlessCallFailed(error: unknown): undefined {
  if (!(error instanceof PeerCallError || error instanceof DomainError)) throw error;
}

/** Checks a peer's record against everything that the key index knows about it. */
function matchesIndex(index: TreeIndex, { main, sub, isTombstone }: RevisionKey, record: Uint8Array): boolean {
  try {
    const kv = decodeRecord(record);
    const versions = index.get(byteString(kv.key))?.versionsBetween(main - 1, main);
    const version = versions?.find((candidate) => candidate.sub === sub);
    if (version?.rowBytes !== record.length + (isTombstone ? TOMBSTONE_BYTES : REVISION_BYTES)) return false;
    return (
      isTombstone ||
      (Number(kv.modRevision) === main &&
        Number(kv.createRevision) === version.createRevision &&
        Number(kv.version) === version.version)
    );
  } catch (error) {
    if (error instanceof WireError) return false;
    throw error;
  }
}
