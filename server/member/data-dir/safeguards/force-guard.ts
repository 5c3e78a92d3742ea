import { join } from "node:path";
import { hexId, NO_NODE, type ClusterId } from "../../../lib/base/ids.ts";
import type { PeerAddress } from "../../../lib/ports/network.ts";
import type { EntryId } from "../../../consensus/raft/log.ts";
import { BootstrapError } from "../bootstrap/bootstrap.ts";
import { writeDurableFile } from "../../../storage/disk/durable-file.ts";
import { readableMembers } from "./readable-members.ts";
import type { RecoverOptions } from "../recovered.ts";

/** A marker file in `DATADIR/member` that exists if the last start had --force-new-cluster. */
const FORCED_MARKER_FILE = "forced";
/** The timeout for the request that checks whether another member is running. */
const RESPONSE_TIMEOUT_MS = 2000;
/**
 * The time allowed for the running members to elect a leader. This member may have been their leader until it stopped a
 * moment ago.
 */
const ELECTION_WAIT_MS = 5000;

type ForceGuardDependencies = Pick<
  RecoverOptions,
  "disk" | "folder" | "calls" | "clock" | "logger" | "forcesNewCluster" | "findEarlyPeers"
>;

interface ForcePlan {
  readonly clusterId: ClusterId;
  /** The members that would be removed. */
  readonly others: readonly PeerAddress[];
  /** The last entry that the new cluster would have. */
  readonly lastKeptEntry: EntryId;
}

/**
 * Rejects with a BootstrapError if --force-new-cluster would create a diverged history under the same cluster ID. That
 * is the case if the flag was left in place after an earlier start, or if the other members still have a quorum. It
 * also rejects if a running member has newer data.
 */
export async function checkForceNewCluster(
  { clusterId, others, lastKeptEntry }: ForcePlan,
  dependencies: ForceGuardDependencies,
): Promise<void> {
  if (others.length === 0) return;
  const { disk, folder, calls, logger } = dependencies;
  const markerPath = join(folder.member, FORCED_MARKER_FILE);
  if (await disk.exists(markerPath)) {
    throw new BootstrapError(
      "--force-new-cluster was also set at the last start, and would now remove the members that have joined " +
        `since: start without it. If those members are permanently lost, delete ${markerPath} and start with the ` +
        "flag again",
    );
  }
  logger.info("--force-new-cluster: checking that the other members have no quorum");
  const responses = await Promise.all(
    [...others, ...(await findUnknownPeers(others, dependencies))].map(async (member) => ({
      ...member,
      ...(await calls.members(member.peerUrls, RESPONSE_TIMEOUT_MS).catch(() => undefined)),
    })),
  );
  const runningMembers = responses.filter((response) => response.clusterId === clusterId);
  if (runningMembers.length === 0) return;
  const [servingMember] = await readableMembers(
    runningMembers,
    { minCount: 1, timeoutMs: ELECTION_WAIT_MS },
    dependencies,
  );
  if (servingMember) {
    throw new BootstrapError(
      `--force-new-cluster: the cluster still works (${describePeer(servingMember)} has a quorum): start without the ` +
        'flag, or stop the other members first. To create a separate cluster from this data, use "etcdutl ' +
        'snapshot restore DATA-DIR --data-dir NEW"',
    );
  }
  // Compare terms too, because a former leader's log may be longer but end in entries that its successor has replaced.
  const memberWithNewerData = runningMembers.find(
    ({ applied = 0, appliedTerm = 0 }) => applied > lastKeptEntry.index || appliedTerm > lastKeptEntry.term,
  );
  if (!memberWithNewerData) return;
  throw new BootstrapError(
    `--force-new-cluster: ${describePeer(memberWithNewerData)} has applied entry ${String(memberWithNewerData.applied)}, which this member ` +
      `lacks (its log ends at ${String(lastKeptEntry.index)}, in term ${String(lastKeptEntry.term)}): use the flag on that ` +
      "member instead, or stop that member if its writes may be discarded",
  );
}

/** Finds members that joined after this data was written, by waiting for them to dial this member. */
async function findUnknownPeers(
  known: readonly PeerAddress[],
  { findEarlyPeers }: ForceGuardDependencies,
): Promise<readonly PeerAddress[]> {
  const urls = (await findEarlyPeers?.()) ?? [];
  return urls
    .filter((url) => !known.some(({ peerUrls }) => peerUrls.includes(url)))
    .map((url) => ({ id: NO_NODE, peerUrls: [url] }));
}

function describePeer({ id, peerUrls }: PeerAddress): string {
  return `${id === NO_NODE ? "the member" : `member ${hexId(id)}`} at ${peerUrls.join(",")}`;
}

/** Records for the next start whether this one had --force-new-cluster. */
export async function recordForceNewCluster({
  disk,
  folder,
  forcesNewCluster = false,
}: ForceGuardDependencies): Promise<void> {
  const markerPath = join(folder.member, FORCED_MARKER_FILE);
  if ((await disk.exists(markerPath)) === forcesNewCluster) return;
  if (forcesNewCluster) return writeDurableFile(disk, markerPath, "The last start had --force-new-cluster.\n");
  await disk.remove(markerPath);
  await disk.syncFolder(folder.member);
}
