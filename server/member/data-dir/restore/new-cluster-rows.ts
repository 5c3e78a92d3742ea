import { bucketKey, META } from "../../../storage/backend/buckets.ts";
import { encodeRevision } from "../../../storage/backend/revision.ts";
import { hexId } from "../../../lib/base/ids.ts";
import { memberJson } from "../../../state/cluster/member-json.ts";
import type { ConfState, SnapshotMetadata } from "../../../lib/proto/raft-message.ts";
import type { BootstrapState } from "../bootstrap/bootstrap.ts";
import { positionRows, type AddedRow } from "../store/import-database.ts";

/** Returns the rows that give restored data its new members and its position in their log. */
export function newClusterRows(identity: BootstrapState): readonly AddedRow[] {
  return [...memberRows(identity), ...positionRows(initialPosition(identity))];
}

/** Returns the position after the entries that add the members. */
export function initialPosition(identity: BootstrapState): SnapshotMetadata {
  return { index: identity.entries.length, term: identity.hardState.term, confState: initialConfState(identity) };
}

/**
 * Returns the rows that bump the revision. An empty record makes `revision` the latest one. A scheduled compaction,
 * which runs at startup, makes all earlier revisions unreadable.
 */
export function bumpRows(revision: number): readonly AddedRow[] {
  const row = encodeRevision(revision, 0, false);
  return [
    { key: bucketKey("key", row), value: new Uint8Array() },
    { key: bucketKey("meta", META.scheduledCompactRevision), value: row },
  ];
}

function memberRows({ peers }: BootstrapState): readonly AddedRow[] {
  return peers.map((member) => ({
    key: bucketKey("members", ascii(hexId(member.id))),
    value: new TextEncoder().encode(memberJson({ ...member, replaces: undefined })),
  }));
}

function initialConfState({ peers }: BootstrapState): ConfState {
  return { voters: peers.map(({ id }) => id), learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false };
}

function ascii(text: string): Uint8Array {
  return new TextEncoder().encode(text);
}
