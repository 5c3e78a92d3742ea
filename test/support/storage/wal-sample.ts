import { EntryType } from "#/server/lib/proto/raft-message.ts";
import type { Disk } from "#/server/lib/ports/disk.ts";
import type { WalContents } from "#/server/storage/wal/wal-contents.ts";
import { Wal } from "#/server/storage/wal/wal.ts";

/** Writes the same log that `wal-go write` creates with etcd's package. See test/external/server/storage/wal-go/main.go. */
export async function writeSampleLog(disk: Disk, folder: string, segmentBytes: number, count: number): Promise<void> {
  const wal = await Wal.create(disk, folder, { metadata: new TextEncoder().encode("some metadata"), segmentBytes });
  let [term, isOverwritten] = [1, false];
  for (let index = 1; index <= count; index++) {
    const size = (index * 37) % 2000;
    const entryIndex = index;
    const data = index % 7 === 0 ? undefined : Uint8Array.from({ length: size }, (_, i) => i * entryIndex);
    const type = [EntryType.Normal, EntryType.ConfChange, EntryType.ConfChangeV2][index % 3] ?? EntryType.Normal;
    const hardState = { term, vote: 0x9ee4bcfe6709567fn, commit: index - 1 };
    await wal.append({ entries: [{ type, term, index, data }], hardState, sync: true });
    if (index === Math.floor(count / 2) && !isOverwritten) {
      const confState = {
        voters: [0x9ee4bcfe6709567fn, 2n],
        learners: [3n],
        votersOutgoing: [],
        learnersNext: [],
        autoLeave: false,
      };
      await wal.append({ entries: [], snapshot: { index: index - 1, term, confState }, sync: true });
      term++;
      index -= 2;
      isOverwritten = true;
    }
  }
  await wal.close();
}

/** The output of `wal-go read`. */
export interface GoContents {
  readonly metadata: string;
  readonly hardState: { readonly term: string; readonly vote: string; readonly commit: string };
  readonly entries: readonly { type: number; term: number; index: number; data: string | null }[];
  readonly snapshots: readonly string[];
}

function hex(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString("hex");
}

/** Converts a log's contents to the format that `wal-go read` prints, without the snapshot markers. */
export function asGoContents({ metadata, hardState, entries }: WalContents): Omit<GoContents, "snapshots"> {
  return {
    metadata: hex(metadata),
    hardState: { term: `${hardState.term}`, vote: `${hardState.vote}`, commit: `${hardState.commit}` },
    entries: entries.map(({ type, term, index, data }) => ({ type, term, index, data: data ? hex(data) : null })),
  };
}
