import { Fifo } from "../base/fifo.ts";
import type { Index, NodeId } from "../base/ids.ts";
import type { Clock, Timer } from "../ports/clock.ts";
import type {
  Log,
  LogClient,
  LogStatus,
  OfferedSnapshot,
  ProposalBatch,
  ProposalResult,
  Standings,
  StoredPosition,
} from "../ports/log.ts";
import type { PeerAddress } from "../ports/network.ts";
import type { PeerCaller } from "../ports/peer-handlers.ts";
import type { ConfChange, ConfChangeV2, Entry } from "../proto/raft-message.ts";
import type { Channel } from "./channel.ts";
import { Link } from "./link.ts";
import type { LogCalls, StateCalls, StatusBoard, Wanted } from "./log-calls.ts";
import { buffersOf, packBytes, unpackEntries } from "./packed.ts";

/** Batches that may be on their way: the log is to have the next one when it has taken the last. */
const MAX_OFFERS = 4;
/** How often this thread shows that it runs: well within the shortest election timeout. */
const BEAT_MS = 20;
/** How soon proposals that the log did not take are offered again. */
const RETRY_MS = 10;

export interface DistantLogOptions {
  readonly channel: Channel;
  readonly board: StatusBoard;
  readonly clock: Clock;
  readonly client: LogClient;
  readonly onFailure: (error: unknown) => void;
}

/** The log, in another thread than the replicated state: this is its form in the state's thread. */
export class DistantLog implements Log {
  readonly #options: DistantLogOptions;
  readonly #link: Link<StateCalls, LogCalls>;
  /** Proposals that the log has not answered yet, in their order. */
  readonly #offered = new Fifo<ProposalBatch>();
  readonly #beat: Timer;
  #isOfferDue = false;
  #retry: Timer | undefined;
  #leaderNews = 0;
  readonly #unwanted = new Set<number>();
  readonly #snapshots = new Map<number, OfferedSnapshot>();

  constructor(options: DistantLogOptions) {
    this.#options = options;
    this.#link = new Link<StateCalls, LogCalls>(options.channel, options.clock, this.#calls(), options.onFailure);
    this.#beat = options.clock.every(BEAT_MS, () => {
      options.board.beat();
    });
  }

  get status(): LogStatus {
    return this.#options.board.read();
  }

  wake(): void {
    if (this.#isOfferDue || this.#offered.length >= MAX_OFFERS) return;
    this.#isOfferDue = true;
    this.#options.clock.nextTurn(() => {
      this.#isOfferDue = false;
      this.#offer();
    });
  }

  readIndex(context: Uint8Array): void {
    this.#link.tell("readIndex", [context]);
  }

  proposeConfChange(change: ConfChange | ConfChangeV2): Promise<ProposalResult> {
    return this.#link.ask("proposeConfChange", change);
  }

  applyConfChange(effective: ConfChange | ConfChangeV2): void {
    this.#link.tell("applyConfChange", [effective]);
  }

  transferLeader(to: NodeId): void {
    this.#link.tell("transferLeader", [to]);
  }

  takeBackProposals(): void {
    this.#link.tell("takeBackProposals", []);
  }

  standings(): Promise<Standings> {
    return this.#link.ask("standings");
  }

  addMember({ id, peerUrls }: PeerAddress): void {
    this.#link.tell("addMember", [{ id, peerUrls }]);
  }

  updateMember({ id, peerUrls }: PeerAddress): void {
    this.#link.tell("updateMember", [{ id, peerUrls }]);
  }

  removeMember(id: NodeId): void {
    this.#link.tell("removeMember", [id]);
  }

  shorten(stored: StoredPosition): Promise<void> {
    return this.#link.ask("shorten", stored);
  }

  async read(after: Index, maxBytes: number): Promise<readonly Entry[]> {
    return unpackEntries(await this.#link.ask("read", after, maxBytes));
  }

  stop(): Promise<void> {
    this.#retry?.cancel();
    this.#beat.cancel();
    return this.#link.ask("stop");
  }

  close(): Promise<void> {
    return this.#link.ask("close");
  }

  #offer(): void {
    if (this.#offered.length >= MAX_OFFERS || this.#retry) return;
    const batch = this.#options.client.proposals.nextBatch();
    if (!batch) return;
    this.#offered.push(batch);
    const proposals = packBytes(batch.data);
    this.#link.tell("offer", [{ proposals, leaderNews: this.#leaderNews }], buffersOf(proposals));
  }

  #onTaken(result: ProposalResult): void {
    this.#offered.take()?.settle(result);
    if (!this.#options.client.proposals.hasQueued) return;
    if (result === "accepted") this.#offer();
    else {
      this.#retry ??= this.#options.clock.after(RETRY_MS, () => {
        this.#retry = undefined;
        this.#offer();
      });
    }
  }

  /** Runs a task for as long as the other side wants it. */
  async #while<T>({ task }: Wanted, run: (isWanted: () => boolean) => Promise<T>): Promise<T> {
    try {
      return await run(() => !this.#unwanted.has(task));
    } finally {
      this.#unwanted.delete(task);
    }
  }

  #calls(): StateCalls {
    const { client } = this.#options;
    const { questions } = client;
    return {
      taken: (result) => {
        this.#onTaken(result);
      },
      committed: (entries) => {
        const done = (): void => {
          this.#link.mention("applied", []);
        };
        client.onCommitted({ entries: unpackEntries(entries), done });
      },
      readState: (context, index) => {
        client.onReadState(context, index);
      },
      leader: (leader, isLeader) => {
        this.#leaderNews++;
        client.onLeader(leader, isLeader);
      },
      offerSnapshot: (wanted) =>
        this.#while(wanted, async (isWanted) => {
          const offered = await client.offerSnapshot(isWanted);
          if (!offered) return undefined;
          const body = this.#link.lend(() => offered.read());
          this.#snapshots.set(body.lent, offered);
          return { ...body, data: offered.data, metadata: offered.metadata, sizeBytes: offered.sizeBytes };
        }),
      releaseSnapshot: async (body) => {
        this.#link.takeBack(body);
        const offered = this.#snapshots.get(body.lent);
        this.#snapshots.delete(body.lent);
        await offered?.release();
      },
      receiveSnapshot: (metadata, body) => client.receiveSnapshot(metadata, this.#link.read(body)),
      keepSnapshot: (index, store) => {
        client.keepSnapshot(index, store);
      },
      dropSnapshot: (store) => client.dropSnapshot(store),
      installSnapshot: (snapshot) => client.installSnapshot(snapshot),
      unwanted: ({ task }) => void this.#unwanted.add(task),
      removed: (claimants) => {
        client.onRemoved(claimants);
      },
      removalDisputed: (dispute) => {
        client.onRemovalDisputed(dispute);
      },
      otherData: (isOutvoted) => {
        client.onOtherData(isOutvoted);
      },
      outlived: (by) => {
        client.onOutlived(by);
      },
      members: () => questions.members(),
      version: () => questions.version(),
      downgradeEnabled: () => questions.downgradeEnabled(),
      renewLease: (id, wanted) => this.#while(wanted, (isWanted) => questions.renewLease(id, askerOf(isWanted))),
      leaseTimeToLive: (id, keys) => questions.leaseTimeToLive(id, keys),
      promote: (id, wanted) => this.#while(wanted, (isWanted) => questions.promote(id, askerOf(isWanted))),
      hashKv: (revision) => questions.hashKv(revision),
      entryOutcome: (index) => questions.entryOutcome(index),
    };
  }
}

function askerOf(isWanted: () => boolean): PeerCaller {
  return {
    get isCancelled() {
      return !isWanted();
    },
  };
}
