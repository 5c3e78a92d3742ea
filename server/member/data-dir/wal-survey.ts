import type { ClusterId, Index, NodeId, Term } from "../../lib/base/ids.ts";
import type { Disk } from "../../lib/ports/disk.ts";
import { EntryType, type Entry } from "../../lib/proto/raft-message.ts";
import { bigVarintSize, WireReader, WireWriter } from "../../lib/proto/wire.ts";
import type { WalSnapshot } from "../../storage/wal/record.ts";
import { existingSegments, readWal } from "../../storage/wal/wal-contents.ts";
import { WalError } from "../../storage/wal/wal-error.ts";

/** The member that wrote a WAL, from the metadata record at the start of each segment. */
export interface WalIdentity {
  readonly selfId: NodeId;
  readonly clusterId: ClusterId;
}

/** Encodes etcd's Metadata message. Field 1 is NodeID and field 2 is ClusterID. Both are always written. */
export function encodeWalMetadata({ selfId, clusterId }: WalIdentity): Uint8Array {
  const writer = new WireWriter(new Uint8Array(2 + bigVarintSize(selfId) + bigVarintSize(clusterId)));
  writer.byte(0x08);
  writer.bigVarint(selfId);
  writer.byte(0x10);
  writer.bigVarint(clusterId);
  return writer.buffer;
}

/** Decodes etcd's Metadata message, as written by `encodeWalMetadata`. */
export function decodeWalMetadata(bytes: Uint8Array): WalIdentity {
  const reader = new WireReader(bytes);
  let selfId = 0n;
  let clusterId = 0n;
  while (!reader.done) {
    const tag = reader.tag();
    if (tag === 0x08) selfId = reader.bigVarint();
    else if (tag === 0x10) clusterId = reader.bigVarint();
    else reader.skip(tag, 2);
  }
  return { selfId, clusterId };
}

/** A snapshot marker: a WAL record that states that the store holds all entries up to its index. */
export type WalMarker = WalSnapshot;

/** A summary of a WAL's contents. */
export interface WalSurvey extends WalIdentity {
  /** The snapshot markers whose index is committed, oldest first. */
  readonly markers: readonly WalMarker[];
  /** The membership changes in etcd's form, without those that a later leader has replaced. */
  readonly confChanges: readonly Entry[];
  /**
   * Whether the WAL holds a nonzero Raft term, which means that the member may have voted or acknowledged entries. If
   * it does not, the member's first start was interrupted before the first entries were written.
   */
  readonly hasTerm: boolean;
  /** The first index of the oldest segment. The segments with earlier entries have been deleted. */
  readonly firstIndex: Index;
  readonly lastIndex: Index;
  /** Returns the term of an entry, or undefined if the index is outside the log. */
  readonly termAt: (index: Index) => Term | undefined;
}

/** Reads a WAL and returns a summary: the member that wrote it, its index range, its terms and its snapshot markers. */
export async function surveyWal(disk: Disk, folder: string): Promise<WalSurvey> {
  const [firstSegment] = await existingSegments(disk, folder);
  const markers: WalSnapshot[] = [];
  const confChanges: Entry[] = [];
  const terms = new TermRuns();
  let metadata: Uint8Array | undefined;
  let commit = 0;
  let term = 0;
  await readWal(disk, folder, (item) => {
    if (item.kind === "metadata") metadata ??= item.metadata;
    else if (item.kind === "entry") {
      const { entry } = item;
      terms.add(entry);
      while ((confChanges.at(-1)?.index ?? 0) >= entry.index) confChanges.pop();
      // A copy, because the data is a view of a whole block of the file.
      if (entry.type === EntryType.ConfChange) confChanges.push({ ...entry, data: Uint8Array.from(entry.data ?? []) });
    } else if (item.kind === "hard-state") ({ commit, term } = item.hardState);
    else {
      markers.push(item.snapshot);
      if (item.snapshot.index > terms.lastIndex) terms.add(item.snapshot);
    }
  });
  if (!metadata) throw new WalError("the member metadata is missing", folder);
  return {
    ...decodeWalMetadata(metadata),
    markers: markers.filter((marker) => marker.index <= commit),
    confChanges,
    hasTerm: term > 0,
    firstIndex: firstSegment?.firstIndex ?? 0,
    lastIndex: terms.lastIndex,
    termAt: (index) => terms.at(index),
  };
}

/** Checks whether the WAL holds a nonzero Raft term. Unlike `surveyWal`, it stops reading as soon as it finds one. */
export async function walHasTerm(disk: Disk, folder: string): Promise<boolean> {
  let hasTerm = false;
  await readWal(disk, folder, (item) => {
    hasTerm = item.kind === "hard-state" && item.hardState.term > 0;
    return hasTerm ? "enough" : "more";
  });
  return hasTerm;
}

/** The terms of a log's entries, stored as one element per change of term. */
class TermRuns {
  #runs: { readonly from: Index; readonly term: Term }[] = [];
  lastIndex: Index = 0;

  /** Adds an entry, which replaces all entries from its index on. */
  add({ index, term }: { readonly index: Index; readonly term: Term }): void {
    while ((this.#runs.at(-1)?.from ?? -1) >= index) this.#runs.pop();
    if (this.#runs.at(-1)?.term !== term) this.#runs.push({ from: index, term });
    this.lastIndex = index;
  }

  at(index: Index): Term | undefined {
    return index > this.lastIndex ? undefined : this.#runs.findLast(({ from }) => from <= index)?.term;
  }
}
