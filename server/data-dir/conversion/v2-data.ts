import { join } from "node:path";
import { operationOf } from "../../apply/operation.ts";
import { hexId, type Index, type NodeId } from "../../base/ids.ts";
import type { Member } from "../../cluster/member.ts";
import { hasV2Content } from "../../cluster/v2-store.ts";
import { decodeEntryRequest } from "../../proto/nested-requests.ts";
import { decodeConfChange } from "../../proto/raft-codec-confchange.ts";
import { ConfChangeType, EntryType, type Entry } from "../../proto/raft-message.ts";
import { parseMemberContext } from "../../cluster/member-json.ts";
import { decodeSnapFile, snapFileName } from "../../snapshot/snap-file.ts";
import { readWal } from "../../wal/wal-contents.ts";
import type { WalMarker, WalSurvey } from "../wal-survey.ts";
import { cannotConvert } from "./etcd-data-error.ts";
import type { Disk } from "../../ports/disk.ts";
import type { DataFolder } from "../data-folder.ts";

interface V2Source {
  readonly disk: Disk;
  readonly folder: DataFolder;
  readonly dropsV2Data: boolean;
}

/** The end of the texts with which etcd 3.6 refuses the same data. */
const STAGE = "for stage --v2-deprecation=write-only";
const V2_ADVICE =
  'delete that data, and run etcd 3.5 with "--snapshot-count=1" until it has saved a snapshot. To drop the data ' +
  "instead, start with --v2-deprecation=write-only-skip-check";

/**
 * Checks what etcd 3.5 keeps outside its database, in the last `.snap` file and the entries after it. Like etcd 3.6, it
 * refuses data of the v2 API.
 *
 * It returns the members as Raft knows them. Some releases of 3.5 left a promoted learner as a learner in the database,
 * or a removed member in it. The first is corrected, as in etcd 3.6, and the second is refused.
 */
export async function checkV2Data(
  source: V2Source,
  { markers, lastIndex }: WalSurvey,
  stored: { readonly index: Index; readonly members: readonly Member[] },
): Promise<readonly Member[]> {
  const { disk, folder, dropsV2Data } = source;
  const marker = markers.at(-1);
  if (marker && !dropsV2Data) await checkSnapFile(source, marker);
  const { voters = [], learners = [] } = marker?.confState ?? {};
  const [known, promoted] = [new Set([...voters, ...learners]), new Set(voters)];
  await readWal(disk, folder.wal, (item) => {
    if (item.kind !== "entry" || item.entry.index <= (marker?.index ?? 0)) return;
    const { entry } = item;
    if (!dropsV2Data && isV2Request(entry)) {
      const finding = `entry ${String(entry.index)} is a request of the v2 API`;
      throw cannotConvert(folder, `detected disallowed v2 WAL ${STAGE}: ${finding}: ${V2_ADVICE}`);
    }
    const added = entry.index <= stored.index ? addedMember(entry) : undefined;
    if (added) (added.isPromote ? promoted : known).add(added.id);
  });
  const hasAllChanges = stored.index <= lastIndex && (marker?.index === 0 || marker?.confState !== undefined);
  const unknown = stored.members.find(({ id }) => hasAllChanges && !known.has(id));
  if (!unknown)
    return stored.members.map((member) => (promoted.has(member.id) ? { ...member, isLearner: false } : member));
  throw cannotConvert(
    folder,
    `its database lists the member ${hexId(unknown.id)}, which its log does not have: first run the newest patch ` +
      "release of etcd 3.5 on it, or remove this member and add it again with empty directories",
  );
}

async function checkSnapFile({ disk, folder }: V2Source, marker: WalMarker): Promise<void> {
  const path = join(folder.snapshots, snapFileName(marker));
  if (!(await disk.exists(path))) return;
  const file = await disk.open(path, "read");
  try {
    const { data } = decodeSnapFile(await file.read(0, await file.size()));
    if (!data || !hasV2Content(data)) return;
    const finding = `${path} holds data of the v2 API`;
    throw cannotConvert(folder, `detected disallowed custom content in v2store ${STAGE}: ${finding}: ${V2_ADVICE}`);
  } finally {
    await file.close();
  }
}

/** Checks for any v2 request but the two that etcd 3.5 writes for its own use. */
function isV2Request({ type, data }: Entry): boolean {
  if (type !== EntryType.Normal || !data || data.length === 0) return false;
  const request = decodeEntryRequest(data);
  return request.v2 !== undefined && operationOf(request).kind === "none";
}

function addedMember({ type, data }: Entry): { readonly id: NodeId; readonly isPromote: boolean } | undefined {
  if (type !== EntryType.ConfChange) return undefined;
  const change = decodeConfChange(data);
  if (change.type !== ConfChangeType.AddNode && change.type !== ConfChangeType.AddLearnerNode) return undefined;
  return { id: change.nodeId, isPromote: parseMemberContext(new TextDecoder().decode(change.context)).isPromote };
}
