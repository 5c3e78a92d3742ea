import type { StateMachine } from "../../../state/apply/state-machine.ts";
import type { Store } from "../../../storage/backend/store.ts";
import type { Revision } from "../../../lib/base/ids.ts";
import { keyUnits } from "../../../lib/base/pace.ts";
import { IndexPageWriter } from "../../../state/mvcc/index-page.ts";
import type { KeyIndex } from "../../../state/mvcc/key-index.ts";
import type { KeyRange } from "../../../state/mvcc/key-range.ts";
import type { TreeIndex } from "../../../state/mvcc/tree-index.ts";
import { pageKey, savedIndexHeaderRow, type SavedIndexHeader } from "../../../storage/backend/saved-index.ts";

/** The number of keys written to pages in one event-loop iteration. */
const SLICE_KEYS = 1000;
/** The cost of visiting an unchanged key, relative to writing one. */
const UNCHANGED_KEY_COST = 1 / 32;

/** Saves the key index in a new store that nothing else uses yet. Its first start then need not read every record. */
export async function saveFirstIndex(store: Store, { mvcc, lessor }: StateMachine): Promise<void> {
  const { currentRevision: revision, cleanedRevision, records } = mvcc;
  const head = { ...emptyHead(undefined, cleanedRevision), revision, records };
  for (const page of buildPages(mvcc.index, lessor, 0, revision))
    if (page) await store.write([{ key: pageKey(head.place, head.pages++), value: page }], { sync: true });
  await store.write([savedIndexHeaderRow(head)], { sync: true });
}

/** Returns the header for a new full index, in the location that the previous index does not occupy. */
export function emptyHead(previous: SavedIndexHeader | undefined, compactRevision: Revision): SavedIndexHeader {
  const location = previous?.place === 0 ? 1 : 0;
  return { place: location, pages: 0, otherPages: previous?.pages ?? 0, records: 0, revision: 0, compactRevision };
}

/**
 * Yields pages that hold all versions after `afterRevision`, up to and including `revision`. Yields undefined between
 * time slices.
 */
export function* buildPages(
  index: TreeIndex,
  lessor: StateMachine["lessor"],
  afterRevision: Revision,
  revision: Revision,
): Generator<Uint8Array | undefined, void> {
  const writer = new IndexPageWriter();
  let workUnits = 0;
  const visit = (history: KeyIndex): void => {
    const versions = history.versionsBetween(afterRevision, revision);
    if (versions.length === 0) return;
    const { key } = history;
    writer.add({ key, versions, lease: lessor.leaseOf(key) });
    workUnits += keyUnits(key.length);
  };
  let remaining: KeyRange | undefined = { from: "", to: undefined, isSingle: false };
  while (remaining) {
    // Wait for a partly applied write to finish. Its lease changes must not be saved yet, because a flush could not
    // write the matching changes to the store.
    while (lessor.isChanging) yield undefined;
    remaining = index.scan(remaining, SLICE_KEYS, visit);
    workUnits += SLICE_KEYS * UNCHANGED_KEY_COST;
    if (writer.isFull || (!remaining && !writer.isEmpty)) yield writer.take();
    else if (workUnits >= SLICE_KEYS) yield undefined;
    else continue;
    workUnits = 0;
  }
}
