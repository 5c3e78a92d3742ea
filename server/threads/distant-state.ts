import { Fifo } from "../base/fifo.ts";
import type { Index, NodeId } from "../base/ids.ts";
import type { Clock } from "../ports/clock.ts";
import type {
  ApplyBatch,
  Log,
  LogClient,
  LogStatus,
  OfferedSnapshot,
  ProposalBatch,
  ProposalSource,
  RemovalDispute,
} from "../ports/log.ts";
import type { PeerCaller, PeerQuestions } from "../ports/peer-handlers.ts";
import type { Snapshot, SnapshotMetadata } from "../proto/raft-message.ts";
import type { Channel } from "./channel.ts";
import { Link } from "./link.ts";
import type { LogCalls, StateCalls, StatusBoard, Wanted } from "./log-calls.ts";
import { asData, buffersOf, packEntries, unpackBytes } from "./packed.ts";

/** How often it is looked whether somebody still waits for what the other thread does. */
const LOOK_MS = 50;

export interface DistantStateOptions {
  readonly channel: Channel;
  readonly board: StatusBoard;
  readonly clock: Clock;
  readonly log: () => Log;
  readonly onFailure: (error: unknown) => void;
}

/** The replicated state, in another thread than the log: this is its form in the log's thread. */
export class DistantState implements LogClient {
  readonly #options: DistantStateOptions;
  readonly #link: Link<LogCalls, StateCalls>;
  readonly #applying = new Fifo<ApplyBatch>();
  readonly #offered = new Fifo<ProposalBatch & { readonly leaderNews: number }>();
  #leaderNews = 0;
  #lastTask = 0;

  constructor(options: DistantStateOptions) {
    this.#options = options;
    this.#link = new Link<LogCalls, StateCalls>(options.channel, options.clock, this.#calls(), options.onFailure);
  }

  readonly proposals: ProposalSource = ((state: DistantState) => ({
    get hasQueued() {
      return state.#offered.length > 0;
    },
    nextBatch() {
      const offered = state.#offered.take();
      if (!offered || offered.leaderNews === state.#leaderNews) return offered;
      // What only the last leader may do is told of the next one first, and then decides anew.
      offered.settle("dropped");
      return undefined;
    },
  }))(this);

  get beats(): number {
    return this.#options.board.beats;
  }

  onStatus(status: LogStatus): void {
    this.#options.board.write(status);
  }

  onCommitted(batch: ApplyBatch): void {
    this.#applying.push(batch);
    const packed = packEntries(batch.entries);
    this.#link.tell("committed", [packed], buffersOf(packed));
  }

  onReadState(context: Uint8Array, index: Index): void {
    this.#link.tell("readState", [context, index]);
  }

  onLeader(leader: NodeId, isLeader: boolean): void {
    this.#leaderNews++;
    this.#link.tell("leader", [leader, isLeader]);
  }

  async offerSnapshot(isWanted: () => boolean): Promise<OfferedSnapshot | undefined> {
    const offered = await this.#while(isWanted, (wanted) => this.#link.ask("offerSnapshot", wanted));
    if (!offered) return undefined;
    const { data, metadata, sizeBytes } = offered;
    return {
      data,
      metadata,
      sizeBytes,
      read: () => this.#link.read(offered),
      release: () => this.#link.ask("releaseSnapshot", { lent: offered.lent }),
    };
  }

  async receiveSnapshot(metadata: SnapshotMetadata, body: AsyncIterable<Uint8Array>): Promise<string> {
    const lent = this.#link.lend(() => body);
    try {
      return await this.#link.ask("receiveSnapshot", metadata, lent);
    } finally {
      this.#link.takeBack(lent);
    }
  }

  keepSnapshot(index: Index, store: string): void {
    this.#link.tell("keepSnapshot", [index, store]);
  }

  dropSnapshot(store: string): Promise<void> {
    return this.#link.ask("dropSnapshot", store);
  }

  installSnapshot(snapshot: Snapshot): Promise<void> {
    return this.#link.ask("installSnapshot", snapshot);
  }

  onRemoved(claimants: readonly NodeId[]): void {
    this.#link.tell("removed", [claimants]);
  }

  onRemovalDisputed(dispute: RemovalDispute): void {
    this.#link.tell("removalDisputed", [dispute]);
  }

  onOtherData(isOutvoted: boolean): void {
    this.#link.tell("otherData", [isOutvoted]);
  }

  onOutlived(by: readonly NodeId[]): void {
    this.#link.tell("outlived", [by]);
  }

  readonly questions: PeerQuestions = {
    members: () => this.#link.ask("members"),
    version: () => this.#link.ask("version"),
    downgradeEnabled: () => this.#link.ask("downgradeEnabled"),
    renewLease: (id, asker) => this.#for(asker, (wanted) => this.#link.ask("renewLease", id, wanted)),
    leaseTimeToLive: (id, keys) => this.#link.ask("leaseTimeToLive", id, keys),
    promote: (id, asker) => this.#for(asker, (wanted) => this.#link.ask("promote", id, wanted)),
    hashKv: (revision) => this.#link.ask("hashKv", revision),
    entryOutcome: (index) => this.#link.ask("entryOutcome", index),
  };

  #for<T>(asker: PeerCaller, ask: (wanted: Wanted) => Promise<T>): Promise<T> {
    return this.#while(() => !asker.isCancelled, ask);
  }

  /** Lets the other thread know when a task is wanted no more. */
  async #while<T>(isWanted: () => boolean, ask: (wanted: Wanted) => Promise<T>): Promise<T> {
    const task = ++this.#lastTask;
    const timer = this.#options.clock.every(LOOK_MS, () => {
      if (isWanted()) return;
      timer.cancel();
      this.#link.tell("unwanted", [{ task }]);
    });
    try {
      return await ask({ task });
    } finally {
      timer.cancel();
    }
  }

  #calls(): LogCalls {
    const { log } = this.#options;
    return {
      offer: ({ proposals, leaderNews }) => {
        const settle: ProposalBatch["settle"] = (result) => {
          // What was accepted is soon followed by its entries.
          if (result === "accepted") this.#link.mention("taken", [result]);
          else this.#link.tell("taken", [result]);
        };
        this.#offered.push({ data: asData(unpackBytes(proposals)), settle, leaderNews });
        log().wake();
      },
      applied: () => {
        this.#applying.take()?.done();
      },
      readIndex: (context) => {
        log().readIndex(context);
      },
      proposeConfChange: (change) => log().proposeConfChange(change),
      applyConfChange: (effective) => {
        log().applyConfChange(effective);
      },
      transferLeader: (to) => {
        log().transferLeader(to);
      },
      takeBackProposals: () => {
        log().takeBackProposals();
      },
      standings: () => log().standings(),
      addMember: (member) => {
        log().addMember(member);
      },
      updateMember: (member) => {
        log().updateMember(member);
      },
      removeMember: (id) => {
        log().removeMember(id);
      },
      shorten: (stored) => log().shorten(stored),
      read: async (after, maxBytes) => packEntries(await log().read(after, maxBytes)),
      stop: () => log().stop(),
      close: () => log().close(),
    };
  }
}
