import type { CallAccount } from "../../../lib/memory/call-account.ts";
import { DomainError } from "../../../lib/base/domain-error.ts";
import { IdMap } from "../../../lib/base/id-map.ts";
import { keyUnits, RESPONSE_UNITS } from "../../../lib/base/pace.ts";
import type { Node } from "../../../member/assembly/node.ts";
import type { CountedWatch } from "../../../state/policy/rates/counted-watch.ts";
import { ROUGHLY, type Timer } from "../../../lib/ports/clock.ts";
import {
  WatchCreateRequest_FilterType as FilterType,
  type WatchCreateRequest,
  type WatchRequest,
  type WatchResponse,
} from "../../../lib/proto/gen/rpc_pb.js";
import { faultStatus } from "../../../lib/rpc/fault-status.ts";
import { followsRedirects, isFromGoClient } from "../../../lib/rpc/follows-redirects.ts";
import type { StreamCall } from "../../../lib/rpc/service.ts";
import { keepPlaces } from "./keep-places.ts";
import { previousValueBytes } from "./previous-values.ts";
import { Watcher, type WatcherOwner } from "./watcher.ts";
import type { WatchLimits } from "./watch-limits.ts";
import type { WatchPace } from "./watch-pace.ts";
import { watchRefusalReason, watchStartKey, type WatchPermissions } from "./watch-permissions.ts";
import { NO_WATCH, WatchQueue } from "./watch-queue.ts";
import type { WatcherQueueState } from "./watcher-queue-state.ts";

/**
 * The progress interval is extended by up to ten percent, so that streams do not all send notifications at the same
 * time.
 */
const PROGRESS_JITTER = 0.1;
/** The approximate memory of a watcher, in addition to its keys. */
const WATCHER_BYTES = 1024;
/** The approximate memory of a watch ID that stays in use after a compaction has canceled its watcher. */
const ID_BYTES = 128;

/** The state of one Watch stream: creates and cancels its watchers, and sends their progress notifications. */
export class WatchStream {
  readonly #node: Node;
  readonly #call: StreamCall<WatchRequest, WatchResponse>;
  readonly #stats: Node["stats"]["watches"];
  #watchers = new IdMap<Watcher>();
  /**
   * The IDs of watchers that a compaction has canceled. As in etcd, they stay in use until the client cancels them too.
   */
  readonly #compactedIds = new IdMap<true>();
  /**
   * The watchers that may be behind. They are tracked separately, because clients request progress often and a stream
   * may have tens of thousands of watchers.
   */
  readonly #unsynced = new Set<Watcher>();
  readonly #progressTimer: Timer;
  readonly #queue: WatchQueue;
  readonly #pace: WatchPace;
  readonly #permissions: WatchPermissions;
  readonly #memory: CallAccount | undefined;
  readonly #owner: WatcherOwner = {
    previousValueBytes: (events) => previousValueBytes(this.#node.machine.mvcc, events),
    onBehind: (watcher) => {
      if (this.#watchers.get(watcher.queueState.id) === watcher) this.#unsynced.add(watcher);
    },
    onCompacted: (watcher) => {
      this.#unregister(watcher);
      this.#compactedIds.set(watcher.queueState.id, true);
      this.#memory?.charge(ID_BYTES);
    },
    onUnreadable: (watcher) => this.#onUnreadable(watcher.queueState),
  };
  #isClosed = false;
  #isEnding = false;
  #isNotifyingProgress = false;
  #isCheckingPermissions = false;
  #nextId = 0n;
  #settleClosed: (error?: Error) => void = () => undefined;
  /** Resolves when the call is canceled. Rejects if the client must log in, if its last watcher is revoked, or on a bug. */
  readonly closed: Promise<void>;

  constructor(
    node: Node,
    call: StreamCall<WatchRequest, WatchResponse>,
    limits: WatchLimits,
    pace: WatchPace,
    permissions: WatchPermissions,
  ) {
    this.#node = node;
    this.#pace = pace;
    this.#permissions = permissions;
    this.#call = call;
    this.#memory = call.consumer?.memory;
    this.#stats = node.stats.watches;
    this.#stats.streams++;
    this.closed = new Promise((resolve, reject) => {
      this.#settleClosed = (error) => {
        if (error) reject(error);
        else resolve();
      };
    });
    call.onCancelled(() => {
      this.#settleClosed();
    });
    this.#queue = new WatchQueue({
      node,
      call,
      fragmentBytes: limits.fragmentBytes,
      onBug: (error) => {
        this.#settleClosed(error);
      },
      onAbandoned: (queueState, reason) => {
        if (reason === "compacted") this.#onCompacted(queueState);
        else if (reason === "unreadable") this.#onUnreadable(queueState);
        else this.#endWatcher(queueState, watchRefusalReason(reason));
      },
      checkPermission: (queueState) => this.#checkPermission(queueState),
    });
    call.beforeMove?.((reason, isWanted) => this.#prepareMove(reason, isWanted).catch(this.#settleClosed));
    const jitterMs = limits.progressIntervalMs * PROGRESS_JITTER * Math.random();
    this.#progressTimer = node.clock.every(limits.progressIntervalMs + jitterMs, () => this.#onProgressDue(), ROUGHLY);
  }

  /**
   * Creates a watcher, or responds with the reason for rejecting it. `denial` is set if the client lacks permission to
   * watch these keys, or has exceeded a limit. The stream releases `counted` when the watcher ends or is rejected.
   */
  create(request: WatchCreateRequest, denial?: string, counted?: CountedWatch): void {
    if (this.#isClosed) return counted?.release();
    const key = watchStartKey(request);
    const cancelReason = this.#rejectionReason(request, key, denial);
    if (cancelReason !== undefined) {
      counted?.release();
      this.#queue.push({ watchId: NO_WATCH, created: true, canceled: true, cancelReason });
      return;
    }
    const id = request.watchId === 0n ? this.#allocateId() : request.watchId;
    // The watch hub keeps a second copy of the keys, as strings.
    const bytes = WATCHER_BYTES + 2 * (key.length + request.rangeEnd.length) + (counted?.bytes ?? 0);
    const keys = { key: key.slice(), rangeEnd: request.rangeEnd.slice() };
    const { currentRevision } = this.#node.machine.mvcc;
    const watcher = new Watcher(this.#queue, this.#owner, { id, request, keys, currentRevision, bytes, counted });
    // Without a start revision, etcd's Go client resumes at the revision in the header of the next response.
    watcher.resumeRevision = Number(request.startRevision) || currentRevision;
    this.#watchers.set(id, watcher);
    this.#memory?.chargeStanding(watcher.bytes);
    this.#countWatchers(1);
    this.#unsynced.add(watcher);
    this.#queue.push({ watchId: id, created: true });
    const target = {
      ...keys,
      noPut: request.filters.includes(FilterType.NOPUT),
      noDelete: request.filters.includes(FilterType.NODELETE),
    };
    watcher.handle = this.#node.watch(target, Number(request.startRevision), watcher);
  }

  /** Returns a promise if a request must wait, because the member's streams have used up this event-loop iteration. */
  beforeRequest(): Promise<void> | undefined {
    return this.#pace.beforeStep(RESPONSE_UNITS);
  }

  /** Resolves when the client has read enough responses for another request to be processed. */
  readyForRequest(): Promise<void> {
    return this.#queue.waitForCapacity();
  }

  /** Cancels a watcher. An unknown ID gets no response. */
  cancel(id: bigint): void {
    const watcher = this.#watchers.get(id);
    if (watcher) {
      watcher.handle?.remove();
      this.#unregister(watcher);
      this.#queue.cancelWatcher(watcher.queueState);
    } else if (this.#compactedIds.delete(id)) this.#memory?.charge(-ID_BYTES);
    else return;
    this.#queue.push({ watchId: id, canceled: true });
  }

  /**
   * Sends a progress response, but only if the stream has watchers and all of them have received all events.
   * kube-apiserver relies on that.
   */
  requestProgress(): void {
    // While a large revision is being delivered, no watcher counts as synced. Checking any one watcher detects that
    // case.
    const [firstWatcher] = this.#watchers.values();
    if (!firstWatcher?.handle?.isSynced || this.#isEnding) return;
    for (const watcher of this.#unsynced) {
      if (!watcher.handle?.isSynced) return;
      this.#unsynced.delete(watcher);
    }
    this.#queue.push({ watchId: NO_WATCH });
  }

  /** Cancels the watchers that have lost their permission, even if they get no further event. */
  onAuthChange(): void {
    if (!this.#isCheckingPermissions) this.#checkAllPermissions().catch(this.#settleClosed);
  }

  /** Fails the stream because of a bug. */
  fail(error: Error): void {
    this.#settleClosed(error);
  }

  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#stats.streams--;
    this.#progressTimer.cancel();
    this.#queue.close();
    this.#countWatchers(-this.#watchers.size);
    void this.#removeAll(this.#watchers.values());
    this.#watchers = new IdMap();
  }

  /**
   * A stopping member knows how far the cluster has compacted. An impaired one does not, so it passes on all that it has
   * applied.
   */
  async #prepareMove(reason: "stop" | "impairment", isWanted: () => boolean): Promise<void> {
    const { currentRevision, compactRevision } = this.#node.machine.mvcc;
    await keepPlaces(reason === "stop" ? compactRevision - 1 : currentRevision, {
      clock: this.#node.clock,
      watchers: this.#watchers.values(),
      resumeRevision: (watcher) =>
        this.#watchers.get(watcher.queueState.id) === watcher ? watcher.resumeRevision : Infinity,
      notifyProgress: (watcher) => this.#sendProgress(watcher),
      isWanted,
    });
    await this.#queue.waitUntilSent();
  }

  /**
   * Cancels a watcher whose events need a record that this member cannot get. Ending the stream instead would make
   * etcd's Go client reconnect without end.
   */
  #onUnreadable(queueState: WatcherQueueState): void {
    if (!this.#endWatcher(queueState, faultStatus.damaged[1])) return;
    // A client behind a load balancer reaches another member only on a new connection.
    if (this.#node.config.redirectsClients && followsRedirects(this.#call)) this.#call.origin?.drain?.();
  }

  /** Cancels a watcher whose previous values have been compacted. */
  #onCompacted(queueState: WatcherQueueState): void {
    const watcher = this.#watchers.get(queueState.id);
    if (watcher?.queueState !== queueState) return;
    watcher.handle?.remove();
    watcher.onCompacted(this.#node.machine.mvcc.compactRevision);
  }

  /** Ends a watcher, and tells its client the reason if there is one. Returns false if it has already ended. */
  #endWatcher(queueState: WatcherQueueState, cancelReason?: string): boolean {
    const watcher = this.#watchers.get(queueState.id);
    if (watcher?.queueState !== queueState) return false;
    watcher.handle?.remove();
    this.#unregister(watcher);
    if (cancelReason !== undefined) this.#queue.push({ watchId: queueState.id, canceled: true, cancelReason });
    return true;
  }

  /** Returns whether the user may still read the watcher's keys. If not, ends the watcher and drops its events. */
  #checkPermission(queueState: WatcherQueueState): boolean {
    const { revision } = this.#permissions;
    if (queueState.permittedAt === revision) return true;
    const revocation = this.#permissions.findRevocation(queueState.keys);
    if (!revocation) queueState.permittedAt = revision;
    else if (revocation.fault !== "permission-denied") this.#endForResume(queueState, revocation);
    // etcd's Go client reports a stream's status or a refused creation, but drops the reason for a cancellation.
    else if (this.#isOnlyWatcher(queueState)) {
      this.#settleClosed(revocation);
      this.close();
    } else if (isFromGoClient(this.#call)) this.#endForResume(queueState, new DomainError("watch-revoked"));
    else {
      this.#queue.dropEvents(queueState);
      this.#endWatcher(queueState, watchRefusalReason(revocation));
    }
    return !revocation;
  }

  /**
   * Withholds a watcher's events, and ends the stream once its idle watchers have a revision to resume from. The client
   * then logs in and creates each watcher again.
   */
  #endForResume(queueState: WatcherQueueState, error: DomainError): void {
    if (queueState.queuedBytes > 0) {
      this.#queue.dropEvents(queueState);
      this.#endWatcher(queueState);
    }
    if (this.#isEnding) return;
    this.#isEnding = true;
    this.#prepareMove("stop", () => !this.#isClosed).then(() => this.#settleClosed(error), this.#settleClosed);
  }

  #isOnlyWatcher(queueState: WatcherQueueState): boolean {
    return this.#watchers.size === 1 && this.#watchers.get(queueState.id)?.queueState === queueState;
  }

  /** Runs in time slices. Meanwhile the queue checks each watcher whose events it is about to send. */
  async #checkAllPermissions(): Promise<void> {
    this.#isCheckingPermissions = true;
    for (let revision: number | undefined; revision !== this.#permissions.revision;) {
      ({ revision } = this.#permissions);
      for (const { queueState, bytes } of this.#watchers.values()) {
        const wait = this.#pace.beforeStep(RESPONSE_UNITS + keyUnits(bytes - WATCHER_BYTES));
        if (wait) await wait;
        if (this.#isClosed) return;
        if (!queueState.isCancelled) this.#checkPermission(queueState);
      }
    }
    this.#isCheckingPermissions = false;
  }

  #onProgressDue(): void {
    const { stats } = this.#node;
    const stop = stats.start(stats.watchSending.progressSeconds);
    // Notifications would pile up for a client that does not read.
    if (this.#queue.hasCapacity && !this.#isNotifyingProgress) this.#notifyProgress().catch(this.#settleClosed);
    stop();
  }

  #sendProgress(watcher: Watcher): void {
    this.#queue.push({ watchId: watcher.queueState.id });
    watcher.resumeRevision = this.#node.machine.mvcc.currentRevision + 1;
  }

  /**
   * Removes watchers in time slices, because a client may leave hundreds of thousands behind. Until a watcher is
   * removed, it still receives events, which are discarded.
   */
  async #removeAll(watchers: Iterable<Watcher>): Promise<void> {
    for (const watcher of watchers) {
      const wait = this.#pace.beforeStep(keyUnits(watcher.bytes - WATCHER_BYTES));
      if (wait) await wait;
      watcher.handle?.remove();
      watcher.releaseLimits();
    }
  }

  #rejectionReason(
    { rangeEnd, watchId, startRevision }: WatchCreateRequest,
    key: Uint8Array,
    denial: string | undefined,
  ): string | undefined {
    if (startRevision < 0n) return "etcdserver: mvcc: required revision has been compacted";
    if (denial !== undefined) return denial;
    const isFromKey = rangeEnd.length === 1 && rangeEnd[0] === 0;
    if (rangeEnd.length > 0 && !isFromKey && Buffer.compare(key, rangeEnd) >= 0) return "mvcc: watcher range is empty";
    if (watchId !== 0n && this.#isIdInUse(watchId)) return "mvcc: duplicate watch ID provided on the WatchStream";
    return undefined;
  }

  #allocateId(): bigint {
    while (this.#isIdInUse(this.#nextId)) this.#nextId++;
    return this.#nextId++;
  }

  #isIdInUse(id: bigint): boolean {
    return this.#watchers.has(id) || this.#compactedIds.has(id);
  }

  #unregister(watcher: Watcher): void {
    if (this.#watchers.delete(watcher.queueState.id)) {
      this.#memory?.chargeStanding(-watcher.bytes);
      this.#countWatchers(-1);
    }
    this.#unsynced.delete(watcher);
    watcher.releaseLimits();
  }

  #countWatchers(change: number): void {
    if (this.#memory) this.#memory.connection.watches += change;
  }

  /**
   * Sends progress notifications to the idle, synced watchers that requested them. Runs in time slices, because one
   * stream may have hundreds of thousands of watchers.
   */
  async #notifyProgress(): Promise<void> {
    this.#isNotifyingProgress = true;
    for (const watcher of this.#watchers.values()) {
      if (this.#isClosed) return;
      const wait = this.#pace.beforeStep(watcher.isDueForProgress ? RESPONSE_UNITS : 1);
      if (wait) await wait;
      if (watcher.isDueForProgress && watcher.handle?.isSynced) this.#sendProgress(watcher);
      watcher.hasRecentResponse = false;
    }
    this.#isNotifyingProgress = false;
  }
}
