import { hexId, type NodeId } from "../base/ids.ts";
import type { Logger } from "../ports/logger.ts";
import type { LogClient } from "../ports/log.ts";
import type { DataDifference } from "../ports/peer-handlers.ts";
import type { RawNode } from "../raft/raw-node.ts";
import { isVoteLost } from "./lost-vote.ts";

export interface OtherDataOptions {
  readonly raft: Pick<RawNode, "status">;
  readonly logger: Logger;
  readonly client: Pick<LogClient, "onOtherData">;
  /** Whether this data dir may be one that was begun in the place of a lost one: it has not been in service, or ended for that reason. */
  readonly mayBeOutlived: boolean;
  readonly onOutlived: LogClient["onOutlived"];
}

const SENTENCES: Readonly<Record<Exclude<DataDifference, "unlearned">, string>> = {
  beginning:
    "a peer started from different initial data than this member; check that the same snapshot was restored " +
    "on every member",
  "their-disk":
    "ignoring a peer that returned with a different disk and has lost writes that it acknowledged. If the " +
    "writes that it has accepted since are not needed, empty its data directory and start it with " +
    "--initial-cluster-state=existing. If it was restored to replace this cluster, stop this member",
  "our-disk":
    "a peer ignores this member because it knows it with a different disk; if that disk was lost, the peer " +
    "may still hold its data",
  outlived:
    "a peer knows this member with a different disk, and its cluster is running without this member. If this " +
    "member is serving too, decide which data to keep and stop the other side. Otherwise, empty this " +
    "member's data directory and start it with --initial-cluster-state=existing",
  history:
    "ignoring a peer whose history has diverged: it has different writes at the same index. Members may have " +
    "been started from older copies of their data directories. Back up both sides and decide which data to " +
    "keep, then rejoin the other members with empty data directories",
  "their-twin":
    "ignoring a second process that claims the ID of a running member; unless that member has just " +
    "restarted, a copy of its data directory is in use and must be stopped",
  "our-twin":
    "a peer ignores this process because another process responds at this member's peer URLs. Unless this " +
    "member has just restarted, its data directory is a copy: stop this process, and start new members with " +
    "an empty data directory",
};

const HOLDS_THE_DATA =
  "a majority of members have lost their disks, and this member still holds the cluster's data. Back up " +
  "all data directories and stop the other members. Then start this member with --force-new-cluster and " +
  "add the others again with empty data directories. This discards any writes that they have accepted since";

/** How many differences are told: strangers can call themselves by any id. */
const MAX_TOLD = 100;

/** Peers with whose data this member's do not go together. They and this member hear nothing of each other. */
export class OtherData {
  readonly #options: OtherDataOptions;
  /** Which differences to which peers were told. */
  readonly #told = new Set<string>();
  /** Peers whose logs began after other data. */
  readonly #others = new Set<NodeId>();
  readonly #wiped = new Set<NodeId>();
  /** Peers whose cluster works without this member. */
  readonly #survivors = new Set<NodeId>();

  constructor(options: OtherDataOptions) {
    this.#options = options;
  }

  note(peer: NodeId, difference: DataDifference): void {
    if (difference === "unlearned") return;
    const key = `${hexId(peer)} ${difference}`;
    if (this.#told.has(key) || this.#told.size >= MAX_TOLD) return;
    this.#told.add(key);
    const { raft, logger, client } = this.#options;
    logger.error(SENTENCES[difference], { "remote-peer-id": hexId(peer) });
    if (difference === "their-disk") this.#onWiped(peer);
    if (difference === "outlived") this.#onOutlived(peer);
    if (difference !== "beginning") return;
    this.#others.add(peer);
    client.onOtherData(isVoteLost(raft, (id) => !this.#others.has(id)));
  }

  /**
   * One of this member's own cluster has one voice: it alone may have been started with --force-new-cluster. A stranger speaks for a cluster
   * that this member's log knows nothing of, as it does if its founder founds it again.
   */
  #onOutlived(peer: NodeId): void {
    const { raft, mayBeOutlived, onOutlived } = this.#options;
    if (!mayBeOutlived) return;
    this.#survivors.add(peer);
    const { incoming, outgoing, learners, learnersNext } = raft.status().configuration;
    const isOurs = [incoming, outgoing, learners, learnersNext].some((ids) => ids.has(peer));
    if (!isOurs || isVoteLost(raft, (id) => !this.#survivors.has(id))) onOutlived([...this.#survivors]);
  }

  #onWiped(peer: NodeId): void {
    const { raft, logger } = this.#options;
    const isLastHolder = (): boolean => isVoteLost(raft, (id) => !this.#wiped.has(id));
    const wasLastHolder = isLastHolder();
    this.#wiped.add(peer);
    if (!wasLastHolder && isLastHolder()) logger.error(HOLDS_THE_DATA);
  }
}
