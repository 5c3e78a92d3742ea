import { Fifo } from "../base/fifo.ts";
import { NO_NODE, type Index, type NodeId } from "../base/ids.ts";
import type { Clock, Timer } from "../ports/clock.ts";
import type { LogClient } from "../ports/log.ts";
import type { Network } from "../ports/network.ts";
import { MessageType, type HardState, type Message, type Snapshot } from "../proto/raft-message.ts";
import type { MemoryStorage } from "../raft/memory-storage.ts";
import { LOCAL_APPEND_TARGET, LOCAL_APPLY_TARGET } from "../raft/local-target.ts";
import type { RawNode } from "../raft/raw-node.ts";
import type { Ready } from "../raft/ready.ts";
import type { Wal } from "../wal/wal.ts";
import { DeferredCommit } from "./deferred-commit.ts";
import type { HeartbeatPace } from "./heartbeat-pace.ts";
import { joinedMessages } from "./joined-messages.ts";
import type { StuckDisk } from "./stuck-disk.ts";

/** Batches of proposals that are taken in one turn. */
const MAX_BATCHES = 4;

export interface ReadyLoopOptions {
  readonly selfId: NodeId;
  readonly clock: Clock;
  readonly raft: RawNode;
  /** The part of the log that raft can read back; always what the WAL has synced. */
  readonly log: MemoryStorage;
  readonly wal: Wal;
  readonly network: Network;
  readonly client: Pick<LogClient, "proposals" | "onCommitted" | "installSnapshot">;
  readonly heartbeats?: HeartbeatPace | undefined;
  readonly stuckDisk?: StuckDisk | undefined;
  /** Whether this member knows who leads. */
  readonly isCurrent: () => boolean;
  readonly onReadState: (context: Uint8Array, index: Index) => void;
  readonly onSoftState: (leader: NodeId, isLeader: boolean) => void;
  /** Entries are applied, and raft is about to hear it. */
  readonly onApplied: () => void;
  /** A follower is too far behind: send it the database. */
  readonly onSendSnapshot: (message: Message) => void;
  /** A disk that fails, or a bug: the process has to end. */
  readonly onFailure: (error: unknown) => void;
}

/** How soon proposals that could not leave are offered again. */
const RETRY_MS = 10;

/**
 * The one place where raft's wishes become effects. Once per turn of the event loop everything that arrived becomes
 * one batch: one write and one fdatasync, one message per peer (design decision 7). Appending and applying are
 * asynchronous and answer raft by messages, so the next batch fills while an fsync runs.
 */
export class ReadyLoop {
  readonly #options: ReadyLoopOptions;
  readonly #commit: DeferredCommit;
  #isScheduled = false;
  #isStopped = false;
  /** Appends follow one another, also across the installation of a snapshot. */
  #lastAppend: Promise<void> = Promise.resolve();
  #installing: Promise<void> | undefined;
  #hardState: HardState;
  #retry: Timer | undefined;
  /** Those that raft has not been told of yet. */
  readonly #appends = new Fifo<{ readonly message: Message; isWritten: boolean }>();
  /** As it was made known last. */
  #leader: NodeId = NO_NODE;
  /** What leaves with the next Ready, or when this turn ends: one write for each peer. */
  #outgoing: Message[] = [];
  #lastAcknowledgement: Message | undefined;

  constructor(options: ReadyLoopOptions) {
    this.#options = options;
    this.#hardState = options.log.initialState().hardState;
    this.#commit = new DeferredCommit(options, options.log.lastIndex());
  }

  /** Something changed in raft or waits for it: look at it when this turn of the event loop ends. */
  schedule(): void {
    if (this.#isScheduled || this.#isStopped) return;
    this.#isScheduled = true;
    this.#options.clock.nextTurn(() => {
      this.#isScheduled = false;
      this.turnNow();
    });
  }

  /** Looks at it at once, for what must not wait behind all that clients bring into this turn. Only from a callback of its own. */
  turnNow(): void {
    if (this.#isStopped) return;
    try {
      this.#turn();
    } catch (error) {
      this.#options.onFailure(error);
    }
  }

  /** Takes no more turns; resolves when what was handed to the WAL is written. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#retry?.cancel();
    await this.#lastAppend;
    this.#commit.flush();
  }

  /**
   * Whether what is proposed now goes into the leader's log, or at once on its way there. Until then it waits where its
   * deadline is known.
   */
  canPropose(): boolean {
    const { selfId, raft, network } = this.#options;
    const { leader } = raft.basicStatus();
    // In a log whose leader has been replaced meanwhile a proposal would be lost.
    if (leader === selfId) return this.#options.isCurrent();
    return leader !== NO_NODE && network.isFlowing(leader);
  }

  #turn(): void {
    const { raft, client } = this.#options;
    if (client.proposals.hasQueued) {
      // What only the last leader may do is known for that before it could go to the next one.
      if (raft.basicStatus().leader !== this.#leader) this.#dispatchAll();
      this.#propose();
    }
    this.#dispatchAll();
    this.#send();
  }

  #dispatchAll(): void {
    const { raft } = this.#options;
    while (raft.hasReady()) this.#dispatch(raft.ready());
  }

  #propose(): void {
    const { raft, client, clock } = this.#options;
    const { proposals } = client;
    for (let batches = 0; batches < MAX_BATCHES && proposals.hasQueued; batches++) {
      const batch = proposals.nextBatch();
      const result = batch && (this.canPropose() ? raft.propose(batch.data) : "dropped");
      if (result) batch.settle(result);
      if (result !== "accepted") break;
    }
    // Nobody tells when there is a leader, room in its log or a way to it; most often something else wakes the loop before.
    if (!proposals.hasQueued) return;
    this.#retry ??= clock.after(RETRY_MS, () => {
      this.#retry = undefined;
      this.schedule();
    });
  }

  /** Hands out one Ready: what may go at once goes at once, what is a promise waits for the disk. */
  #dispatch(ready: Ready): void {
    const { clock, heartbeats, onReadState, onSoftState, onSendSnapshot } = this.#options;
    if (ready.softState) {
      this.#leader = ready.softState.leader;
      heartbeats?.reset();
      onSoftState(ready.softState.leader, ready.softState.role === "leader");
    }
    for (const { context, index } of ready.readStates) onReadState(context, index);
    let committed: Message | undefined;
    for (const message of ready.messages) {
      if (message.to === LOCAL_APPEND_TARGET) this.#append(message);
      else if (message.to === LOCAL_APPLY_TARGET) committed = message;
      else if (message.type === MessageType.Snap) onSendSnapshot(message);
      else {
        heartbeats?.onSending(message, clock);
        this.#outgoing.push(message);
      }
    }
    // A leader may send before its own fsync: it is one vote among many (Raft thesis 10.2.1).
    this.#send();
    if (committed) this.#apply(committed);
  }

  #send(): void {
    if (this.#outgoing.length === 0) return;
    const messages = joinedMessages(this.#outgoing);
    this.#outgoing = [];
    this.#options.network.send(messages);
  }

  #append(message: Message): void {
    const { snapshot } = message;
    let written: Promise<void>;
    if (snapshot) written = this.#startInstall(snapshot, message);
    else if (this.#installing) written = this.#installing.then(() => this.#write(message));
    else written = this.#write(message);
    const append = { message, isWritten: false };
    this.#appends.push(append);
    this.#lastAppend = written.then(
      () => {
        append.isWritten = true;
        this.#endAppends();
      },
      (error: unknown) => {
        this.#options.onFailure(error);
      },
    );
  }

  /** In raft's order: one that has waited for a snapshot hears of its write later than one that shares the same sync. */
  #endAppends(): void {
    for (let first = this.#appends.peek(); first?.isWritten && !this.#isStopped; first = this.#appends.peek()) {
      this.#appends.take();
      this.#appended(first.message);
    }
  }

  #startInstall(snapshot: Snapshot, message: Message): Promise<void> {
    const before = this.#installing ?? this.#lastAppend;
    const installing = before
      .then(() => this.#options.client.installSnapshot(snapshot))
      .then(() => this.#write(message))
      .then(() => {
        if (this.#installing === installing) this.#installing = undefined;
      });
    this.#installing = installing;
    return installing;
  }

  /** One record batch for the WAL; resolves after the fsync if raft's promises depend on it. */
  #write(message: Message): Promise<void> {
    const { entries, snapshot } = message;
    const hardState = hardStateOf(message);
    const changesVote =
      hardState !== undefined && (hardState.term !== this.#hardState.term || hardState.vote !== this.#hardState.vote);
    const sync = entries.length > 0 || changesVote || snapshot !== undefined;
    this.#commit.onAppend(entries);
    const isDeferred = !sync && (!hardState || this.#commit.defers(this.#hardState.commit));
    if (hardState) this.#hardState = hardState;
    const written = this.#options.wal.append({ entries, hardState, snapshot: snapshot?.metadata, sync, isDeferred });
    return this.#options.stuckDisk?.watch(written) ?? written;
  }

  /** What was written can be read back and its promises can leave. */
  #appended(message: Message): void {
    const { log } = this.#options;
    if (message.snapshot) log.applySnapshot(message.snapshot);
    log.append(message.entries);
    log.setHardState(this.#hardState);
    this.#deliver(message);
  }

  #apply(message: Message): void {
    this.#options.client.onCommitted({
      entries: message.entries,
      done: () => {
        if (this.#isStopped) return;
        this.#options.log.pack(message.entries.at(-1)?.index ?? 0);
        this.#options.onApplied();
        this.#deliver(message);
      },
    });
  }

  #deliver(done: Message): void {
    const { selfId, raft } = this.#options;
    for (const response of done.responses) {
      if (response.to === selfId) raft.step(response);
      else if (this.#isNeedless(response, done)) continue;
      else {
        if (response.type === MessageType.AppResp) this.#lastAcknowledgement = response;
        this.#outgoing.push(response);
      }
      this.schedule();
    }
  }

  /**
   * An append that only tells of a commit would be answered with the acknowledgement that led to it, once more. If the leader does wait
   * for that, it asks again after the next heartbeat; the commit is no news then, and it is answered.
   */
  #isNeedless({ type, to, term, index, reject }: Message, written: Message): boolean {
    const last = this.#lastAcknowledgement;
    const isCommitAlone = written.commit > 0 && written.entries.length === 0 && !written.snapshot;
    if (!isCommitAlone || type !== MessageType.AppResp || reject || !last || last.reject) return false;
    return last.to === to && last.term === term && last.index === index;
  }
}

/** Raft puts a changed hard state into the storage message itself; all zero means unchanged. */
function hardStateOf(message: Message): HardState | undefined {
  const { term, vote, commit } = message;
  return term === 0 && vote === 0n && commit === 0 ? undefined : { term, vote, commit };
}
