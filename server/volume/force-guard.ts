import { join } from "node:path";
import { hexId, type ClusterId } from "../base/ids.ts";
import type { PeerAddress } from "../ports/network.ts";
import { BootstrapError } from "./bootstrap.ts";
import { writeDurableFile } from "./durable-file.ts";
import { readableMembers } from "./readable-members.ts";
import type { RecoverOptions } from "./recovered.ts";

/** In `DATADIR/member` while the last start had --force-new-cluster. */
const MARK = "forced";
/** How long a member may take to show that it runs. */
const ANSWER_MS = 2000;
/** How long the members that run have to elect a leader: this one may have been theirs until a moment ago. */
const ELECTION_MS = 5000;

type World = Pick<RecoverOptions, "disk" | "folder" | "calls" | "clock" | "logger" | "forcesNewCluster">;

/**
 * Rejects with a BootstrapError where --force-new-cluster would begin a second history under one cluster id: the flag was left in
 * place after it had done its work, or the other members still have a quorum.
 */
export async function checkForce(clusterId: ClusterId, others: readonly PeerAddress[], world: World): Promise<void> {
  if (others.length === 0) return;
  const { disk, folder, calls, logger } = world;
  const mark = join(folder.member, MARK);
  if (await disk.exists(mark)) {
    throw new BootstrapError(
      "--force-new-cluster was given at the last start, too, and would now remove the members that have joined since: " +
        `start without it. If they are lost for good, delete ${mark} and start with it again`,
    );
  }
  logger.info("--force-new-cluster: checking that the other members have no quorum");
  const ids = await Promise.all(
    others.map(({ peerUrls }) =>
      calls.members(peerUrls, ANSWER_MS).then(
        (answer) => answer.clusterId,
        () => undefined,
      ),
    ),
  );
  const running = others.filter((_, at) => ids[at] === clusterId);
  if (running.length === 0) return;
  const [serving] = await readableMembers(running, { wanted: 1, timeoutMs: ELECTION_MS }, world);
  if (!serving) return;
  throw new BootstrapError(
    `--force-new-cluster: the cluster still works (member ${hexId(serving.id)} at ${serving.peerUrls.join(",")} has a quorum): ` +
      "start without the flag, or stop the other members first. To make a separate cluster of this data, use " +
      '"etcdutl snapshot restore DATA-DIR --data-dir NEW"',
  );
}

/** Records for the next start whether this one had the flag. */
export async function recordForce({ disk, folder, forcesNewCluster = false }: World): Promise<void> {
  const mark = join(folder.member, MARK);
  if ((await disk.exists(mark)) === forcesNewCluster) return;
  if (forcesNewCluster) return writeDurableFile(disk, mark, "The last start had --force-new-cluster.\n");
  await disk.remove(mark);
  await disk.syncFolder(folder.member);
}
