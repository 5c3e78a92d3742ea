import type { StateMachine } from "../../../state/apply/state-machine.ts";
import { bucketKey, bucketRange, PRIVATE_BUCKET, PRIVATE_ROWS } from "../../../storage/backend/buckets.ts";
import { forEachRow } from "../../../storage/backend/read-ahead.ts";
import { encodeRevision } from "../../../storage/backend/revision.ts";
import type { Store, StoreOperation } from "../../../storage/backend/store.ts";
import { ExplainedError } from "../../../lib/base/explained-error.ts";
import { hexId, type Revision } from "../../../lib/base/ids.ts";
import { checkDataFolder } from "../prepare-data-folder.ts";
import { findStoppedMember, openStoppedMember, type StoppedMember } from "../stopped-member/stopped-member.ts";
import { IndexPageWriter } from "../../../state/mvcc/index-page.ts";
import { keyVersion } from "../../../state/mvcc/key-version.ts";
import type { BootstrapState, MemberIdentity } from "../bootstrap/bootstrap.ts";
import type { DataFolder } from "../data-folder.ts";
import { isSameMember } from "../permits/permitted-member.ts";
import { buildPages, emptyHead } from "../store/index-pages.ts";
import { pageKey, readSavedIndexHeader, savedIndexHeaderRow } from "../../../storage/backend/saved-index.ts";
import { bumpRows, newClusterRows } from "./new-cluster-rows.ts";
import { createDataDirectory, type RestoreTarget } from "./restore-snapshot.ts";
import { downgradeVersionRow, VERSION_ROWS } from "./version-rows.ts";

/** The steps of a promotion. Tests use these names to crash the process between two steps. */
export type PromotionStep =
  "store-cloned" | "log-applied" | "store-promoted" | "promotion-built" | "promotion-prepared";

/** The private rows that refer to the old log or the old member. A snapshot has none of them either. */
const OBSOLETE_PRIVATE_ROWS = [
  PRIVATE_ROWS.dbSize,
  PRIVATE_ROWS.failedEntries,
  PRIVATE_ROWS.memoryAlarm,
  PRIVATE_ROWS.terms,
];

export interface PromotionSource {
  /** The stopped member's data directory, which is only read. */
  readonly folder: DataFolder;
  readonly member: MemberIdentity;
  /** The highest revision that clients may have seen on any member. */
  readonly seenRevision: Revision;
  /** Opens a copy of a store in a new folder. */
  readonly cloneStore: (from: string, to: string) => Promise<Store>;
  readonly onStep: (step: PromotionStep) => void;
}

/** The first revision of the new cluster, and how far the member was behind `seenRevision`. */
export interface PromotedData {
  readonly revision: Revision;
  readonly lackedRevisions: number;
}

/**
 * Creates a new cluster's data directory from a stopped member of any kind, with its whole log. The data equals that of
 * a restore without its alarms, but no record is rewritten. The new revision is `target.bumpRevision` above both the
 * member's and `seenRevision`. A failure leaves everything as it was.
 */
export async function promoteMember(source: PromotionSource, target: RestoreTarget): Promise<PromotedData> {
  const member = await findMember(source, target);
  let revision = 0;
  let lackedRevisions = 0;
  await createDataDirectory(target, async (_, path, identity) => {
    const store = await source.cloneStore(member.storeFolder, path);
    try {
      source.onStep("store-cloned");
      const { machine, problem } = await openStoppedMember(member, store);
      if (problem) throw problem;
      if (machine.consistentIndex === 0) throw new ExplainedError("the member has not received the cluster's data");
      source.onStep("log-applied");
      lackedRevisions = Math.max(0, source.seenRevision - machine.mvcc.currentRevision);
      revision = machine.mvcc.currentRevision + lackedRevisions + target.bumpRevision;
      const indexHeader = await saveIndex(store, machine, revision);
      await store.write([...(await clusterChanges(store, identity)), ...bumpRows(revision), indexHeader], {
        sync: true,
      });
      source.onStep("store-promoted");
      return `${hexId(source.member.selfId)}-${String(machine.consistentIndex)}-${String(revision)}`;
    } finally {
      await store.close();
    }
  });
  return { revision, lackedRevisions };
}

async function findMember({ folder, member }: PromotionSource, { disk }: RestoreTarget): Promise<StoppedMember> {
  await checkDataFolder(disk, folder);
  const found = await findStoppedMember(disk, folder.root);
  if (!found) throw new ExplainedError(`${folder.member} contains no store`);
  const { storeFolder, owner } = found;
  if (!owner || isSameMember(owner, member)) return found;
  throw new ExplainedError(
    `${storeFolder} belongs to member ${hexId(owner.selfId)} of cluster ${hexId(owner.clusterId)}`,
  );
}

/**
 * Returns the changes that replace the old cluster's members, log position and version. The alarms go with the members
 * that they name. If the new member lacks space too, its next write raises NOSPACE again.
 */
async function clusterChanges(store: Store, identity: BootstrapState): Promise<readonly StoreOperation[]> {
  const deleted = OBSOLETE_PRIVATE_ROWS.map((name) => bucketKey(PRIVATE_BUCKET, name));
  for (const bucket of ["alarm", "members", "members_removed"] as const)
    await forEachRow(store, bucketRange(bucket), ([key]) => void deleted.push(new Uint8Array(key)));
  const changes: StoreOperation[] = deleted.map((key) => ({ key, value: undefined }));
  for (const row of VERSION_ROWS) {
    const key = bucketKey(row.bucket, row.key);
    const [value] = await store.getMany([key]);
    if (value) changes.push({ key, value: downgradeVersionRow({ ...row, value }).value });
  }
  return [...changes, ...newClusterRows(identity)];
}

/**
 * Extends the saved index to the record that bumps the revision, and returns its new header. The compaction to that
 * revision would otherwise make the index unusable, and the first start would read every record.
 */
async function saveIndex(store: Store, { mvcc, lessor }: StateMachine, revision: Revision): Promise<StoreOperation> {
  const previous = await readSavedIndexHeader(store);
  const isAppend = previous !== undefined && mvcc.savedRevision > 0;
  const base = isAppend ? previous : emptyHead(previous, mvcc.cleanedRevision);
  let { pages } = base;
  const append = (value: Uint8Array): Promise<void> =>
    store.write([{ key: pageKey(base.place, pages++), value }], { sync: false });
  for (const page of buildPages(mvcc.index, lessor, base.revision, mvcc.currentRevision)) if (page) await append(page);
  const bumpPage = new IndexPageWriter();
  const rowBytes = encodeRevision(revision, 0, false).length;
  bumpPage.add({ key: "", versions: [keyVersion(revision, 0, 0, 0, rowBytes)], lease: 0n });
  await append(bumpPage.take());
  const records = (isAppend ? base.records + mvcc.unsavedRecords : mvcc.records) + 1;
  return savedIndexHeaderRow({ ...base, pages, revision, records });
}
