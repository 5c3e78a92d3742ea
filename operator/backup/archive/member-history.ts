import { AUTH, bucketKey, META } from "../../../server/backend/buckets.ts";
import { decodeRevision, encodeRevision } from "../../../server/backend/revision.ts";
import type { Store } from "../../../server/backend/store.ts";
import { readUint64 } from "../../../server/backend/uint64.ts";
import { must } from "../../../server/base/assert.ts";
import { hexId } from "../../../server/base/ids.ts";
import { decodeLease, leaseKey } from "../../../server/lease/lease-record.ts";
import type { LogEnd } from "../../types/jobs/job-result.ts";
import type { JobDependencies } from "../job/job-dependencies.ts";
import { findLastRevision } from "../restore/find-last-revision.ts";
import { openMemberVolume, toVolumeError } from "../snapshot/open-member-volume.ts";
import type { SegmentRow } from "./segment-format.ts";

const SCAN_BYTES = 256 * 1024;

/** The position of a member's store. */
interface StorePosition {
  readonly revision: number;
  /** The oldest revision whose rows are all still there. */
  readonly compactRevision: number;
  readonly authRevision: number;
  readonly term: number;
}

/** The key changes on the volume of a stopped member, which is only read. */
export interface MemberHistory extends AsyncDisposable {
  /** In hex. Undefined if the store does not name its cluster. */
  readonly clusterId: string | undefined;
  /** The store as the member left it. A member applies only committed entries. */
  readonly applied: StorePosition;
  /** The end of the WAL, whose last entries may be uncommitted. Undefined if the WAL cannot be read to its end. */
  readonly log: LogEnd | undefined;
  /** Yields the rows of the revisions from `first` to `last`, in order. */
  readonly rows: (first: number, last: number) => AsyncGenerator<SegmentRow>;
  /** Returns the granted TTLs in seconds of those leases that still exist, by decimal ID. */
  readonly leaseTtls: (ids: readonly bigint[]) => Promise<Record<string, number>>;
}

/** Opens the history on a volume. It works on a copy in `scratch`, which the caller removes. */
export async function openMemberHistory(
  root: string,
  scratch: string,
  dependencies: JobDependencies,
): Promise<MemberHistory> {
  let copy: { readonly store: Store; readonly applied: StorePosition } | undefined;
  // The WAL is applied to the store right after it is opened, so this is the moment to read its own position.
  const openMemberStore = async (folder: string): Promise<Store> => {
    const store = await dependencies.openMemberStore(folder);
    copy = { store, applied: await readPosition(store) };
    return store;
  };
  try {
    const { owner, logTrouble, close } = await openMemberVolume(root, scratch, { ...dependencies, openMemberStore });
    const { store, applied } = must(copy, "a volume with data has a store");
    const { term, revision } = await readPosition(store);
    if (logTrouble !== undefined) dependencies.log(`the WAL is not used: ${logTrouble}`);
    return {
      clusterId: owner && hexId(owner.clusterId),
      applied,
      log: logTrouble === undefined ? { term, revision } : undefined,
      rows: (first, last) => readRows(store, first, last),
      leaseTtls: (ids) => readLeaseTtls(store, ids),
      [Symbol.asyncDispose]: close,
    };
  } catch (error) {
    throw toVolumeError(error);
  }
}

async function readPosition(store: Store): Promise<StorePosition> {
  const [compaction, term, auth] = await store.getMany([
    bucketKey("meta", META.scheduledCompactRevision),
    bucketKey("meta", META.term),
    bucketKey("auth", AUTH.revision),
  ]);
  const compactRevision = (compaction && decodeRevision(compaction)?.main) ?? 0;
  return {
    revision: Math.max(1, compactRevision, await findLastRevision(store)),
    compactRevision,
    authRevision: auth ? readUint64(auth) : 0,
    term: term ? readUint64(term) : 0,
  };
}

async function* readRows(store: Store, first: number, last: number): AsyncGenerator<SegmentRow> {
  const scan = store.scan({ from: startOf(first), to: startOf(last + 1) });
  try {
    for (let rows = await scan.next(SCAN_BYTES); rows.length > 0; rows = await scan.next(SCAN_BYTES))
      for (const [key, record] of rows)
        yield { ...must(decodeRevision(key, 1), "the bucket's keys are revisions"), record: new Uint8Array(record) };
  } catch (error) {
    throw toVolumeError(error);
  } finally {
    await scan.close();
  }
}

function startOf(revision: number): Uint8Array {
  return bucketKey("key", encodeRevision(revision, 0, false));
}

async function readLeaseTtls(store: Store, ids: readonly bigint[]): Promise<Record<string, number>> {
  const rows = await store.getMany(ids.map((id) => bucketKey("lease", leaseKey(id))));
  const leases = rows.flatMap((row) => (row ? [decodeLease(row)] : []));
  return Object.fromEntries(leases.map(({ id, ttlSeconds }) => [String(id), ttlSeconds]));
}
