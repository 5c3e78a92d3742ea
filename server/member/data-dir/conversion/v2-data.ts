import { join } from "node:path";
import { operationOf } from "../../../state/apply/operation.ts";
import { hasV2Content } from "../../../state/cluster/v2-store.ts";
import { requestOfEntry } from "../../../lib/proto/entry-request.ts";
import type { Entry } from "../../../lib/proto/raft-message.ts";
import { snapFileName } from "../../../storage/snapshot/snap-file.ts";
import { readWal } from "../../../storage/wal/wal-contents.ts";
import type { WalMarker, WalSurvey } from "../wal-survey.ts";
import { cannotConvert } from "./etcd-data-error.ts";
import { readSnapFile, type EtcdFiles } from "./read-snap-file.ts";

/** The end of the texts with which etcd 3.6 refuses the same data. */
const STAGE = "for stage --v2-deprecation=write-only";
const V2_ADVICE =
  'delete that data, and run etcd 3.5 with "--snapshot-count=1" until it has saved a snapshot. To drop the data ' +
  "instead, start with --v2-deprecation=write-only-skip-check";

/** Like etcd 3.6, refuses data of the v2 API. etcd 3.5 keeps it in the last `.snap` file and the entries after it. */
export async function checkV2Data(files: EtcdFiles, { markers }: WalSurvey): Promise<void> {
  const { disk, folder } = files;
  const marker = markers.at(-1);
  if (marker) await checkSnapFile(files, marker);
  await readWal(disk, folder.wal, (item) => {
    if (item.kind !== "entry" || item.entry.index <= (marker?.index ?? 0) || !isV2Request(item.entry)) return;
    const finding = `entry ${String(item.entry.index)} is a request of the v2 API`;
    throw cannotConvert(folder, `detected disallowed v2 WAL ${STAGE}: ${finding}: ${V2_ADVICE}`);
  });
}

async function checkSnapFile(files: EtcdFiles, marker: WalMarker): Promise<void> {
  const { folder } = files;
  const data = (await readSnapFile(files, marker))?.data;
  if (!data || !hasV2Content(data)) return;
  const finding = `${join(folder.snapshots, snapFileName(marker))} holds data of the v2 API`;
  throw cannotConvert(folder, `detected disallowed custom content in v2store ${STAGE}: ${finding}: ${V2_ADVICE}`);
}

/** Checks for any v2 request but the two that etcd 3.5 writes for its own use. */
function isV2Request(entry: Entry): boolean {
  const request = requestOfEntry(entry);
  return request?.v2 !== undefined && operationOf(request).kind === "none";
}
