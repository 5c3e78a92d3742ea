import type { StateMachine } from "../../../state/apply/state-machine.ts";
import { operationOf } from "../../../state/apply/operation.ts";
import { COMPATIBILITIES } from "../../../lib/base/compatibility.ts";
import {
  formatMinorVersion,
  isOlderVersion,
  parseStoredVersion,
  type MinorVersion,
} from "../../../lib/base/minor-version.ts";
import { newerOf } from "../../../state/cluster/entry-version.ts";
import { requestOfEntry } from "../../../lib/proto/entry-request.ts";
import type { Entry } from "../../../lib/proto/raft-message.ts";

/** The cluster version while the versions of some members are unknown. */
const UNDECIDED: MinorVersion = { major: 3, minor: 0 };
const OLDEST_MODE = COMPATIBILITIES["3.6"].release;

/**
 * Returns the etcd release that a member's data belongs to. That is the newest of its storage version, its cluster
 * version, and the cluster versions in the entries that it has yet to apply. Undefined if none is decided.
 */
export function dataRelease(
  { storageVersion, membership }: Pick<StateMachine, "storageVersion" | "membership">,
  unapplied: readonly Entry[] = [],
): MinorVersion | undefined {
  return [storageVersion.storedVersion, membership.clusterVersion, ...unapplied.map(clusterVersionIn)]
    .map((text) => parseStoredVersion(text ?? ""))
    .filter((version) => version !== undefined && isOlderVersion(UNDECIDED, version))
    .reduce(newerOf, undefined);
}

/** Returns the oldest value of --compatibility for data of this release. */
export function compatibilityFor(release: MinorVersion | undefined): string {
  return formatMinorVersion(newerOf(OLDEST_MODE, release) ?? OLDEST_MODE);
}

/** Checks whether --compatibility accepts a value. */
export function isCompatibilityName(name: string): boolean {
  return Object.hasOwn(COMPATIBILITIES, name);
}

function clusterVersionIn(entry: Entry): string | undefined {
  const request = requestOfEntry(entry);
  const operation = request && operationOf(request);
  return operation?.kind === "cluster-version" ? operation.request.ver : undefined;
}
