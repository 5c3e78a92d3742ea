import {
  isOlderVersion,
  parseStoredVersion,
  STORAGE_VERSION_SINCE,
  type MinorVersion,
} from "../../lib/base/minor-version.ts";
import { requestOfEntry } from "../../lib/proto/entry-request.ts";
import type { Entry } from "../../lib/proto/raft-message.ts";

/**
 * The protobuf tag of `downgradeVersionTest`, the only request field that etcd 3.6 added. An entry is decoded only if
 * it contains these bytes.
 */
const DOWNGRADE_TEST_TAG = [0xe2, 0xea, 0x04] as const;

/**
 * Returns the oldest etcd release that can read all of these entries, or undefined if 3.5 can. Only a
 * `downgradeVersionTest` request needs a newer release. etcd's own tests use that request to create a log that 3.5
 * cannot read (etcd storage/wal: MinimalEtcdVersion).
 */
export function newestVersionIn(entries: readonly Entry[]): MinorVersion | undefined {
  let newest: MinorVersion | undefined;
  for (const entry of entries) newest = newerOf(newest, versionNeeded(entry));
  return newest;
}

/** Returns the release that an entry needs, or undefined if 3.5 can read it. */
export function versionNeeded(entry: Entry): MinorVersion | undefined {
  if (entry.data === undefined || !hasTag(entry.data)) return undefined;
  const downgradeVersionTest = requestOfEntry(entry)?.downgradeVersionTest;
  if (downgradeVersionTest === undefined) return undefined;
  return newerOf(STORAGE_VERSION_SINCE, parseStoredVersion(downgradeVersionTest.ver));
}

/** Returns the newer of two versions, either of which may be undefined. */
export function newerOf(a: MinorVersion | undefined, b: MinorVersion | undefined): MinorVersion | undefined {
  return a === undefined || (b !== undefined && isOlderVersion(a, b)) ? b : a;
}

function hasTag(data: Uint8Array): boolean {
  const [first, second, third] = DOWNGRADE_TEST_TAG;
  for (let offset = data.indexOf(first); offset >= 0; offset = data.indexOf(first, offset + 1)) {
    if (data[offset + 1] === second && data[offset + 2] === third) return true;
  }
  return false;
}
