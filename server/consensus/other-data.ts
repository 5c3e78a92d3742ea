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
  beginning: "a peer began with other data than this member: was another snapshot restored there?",
  "their-disk":
    "a peer has come back with another disk than this member knows, and is not heard, for it has forgotten what it acknowledged: if nobody " +
    "needs what it has taken since, empty its data dir and start it with --initial-cluster-state=existing; if it was restored to take the " +
    "place of this cluster, stop this member",
  "our-disk":
    "a peer knows this member with another disk, and does not hear it: if that disk was lost, what it held may still be at the peer",
  outlived:
    "a peer knows this member with another disk, and its cluster works without this member: if this one serves too, decide whose data " +
    "count, and stop the other side; if it does not, empty its data dir and start it with --initial-cluster-state=existing",
  history:
    "a peer has other writes than this member under the same index, and is not heard: did members go on from older copies of " +
    "their data dirs? Keep a copy of both sides, and decide whose data count; the others join again with empty data dirs",
  "their-twin":
    "a second process calls as a member that answers at its own peer URLs, and is not heard: unless that member has just restarted, " +
    "somebody runs a copy of its data dir",
  "our-twin":
    "a peer hears another process at this member's peer URLs, and not this one: unless this member has just restarted, its data dir is " +
    "a copy. Stop this process; a new member begins with an empty data dir",
};

const HOLDS_THE_DATA =
  "most members have lost their disks, and this one holds what the cluster had: stop the others, start this one with --force-new-cluster, " +
  "then add the others again with empty data dirs. What they have taken since is lost by that: take copies of all data dirs before";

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
