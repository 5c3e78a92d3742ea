import type { CallAccount } from "../../../lib/memory/call-account.ts";
import { DomainError } from "../../../lib/base/domain-error.ts";
import { Fifo } from "../../../lib/base/fifo.ts";
import type { Revision } from "../../../lib/base/ids.ts";
import type { Node } from "../../../member/assembly/node.ts";
import type { StoredRevision } from "../../../member/tasks/store/stored-revision.ts";
import type { WatchSink } from "../../../member/tasks/store/watch-sink.ts";
import type { WatchHandle } from "../../../member/tasks/store/watchers.ts";
import type { Event } from "../../../lib/proto/gen/kv_pb.js";
import type { CallContext } from "../../../lib/rpc/service.ts";
import type { Access } from "../access.ts";
import { totalEventBytes } from "./watch-bytes.ts";

/** The feed stops accepting events once its queue has reached this size. Further events are read from history later. */
const MAX_QUEUED_BYTES = 256 * 1024;

/**
 * The number of in-memory copies of the watched keys, which count against the call's memory budget. The caller and the
 * watcher each hold a copy, and the watch hub holds a third as strings.
 */
const KEY_COPIES = 3;

/** A single key, or the range from `key` up to, but not including, `rangeEnd`. */
export interface WatchedKeys {
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
}

/**
 * Runs the internal watches of one call, one at a time. The current watch fails as soon as the call is canceled, or
 * its user may no longer read the keys.
 */
export class CallWatches {
  readonly #node: Node;
  readonly #checkReadable: (keys: WatchedKeys) => void;
  readonly #memory: CallAccount | undefined;
  #isCancelled = false;
  #feed: WatchFeed | undefined;

  constructor({ node, access }: { readonly node: Node; readonly access: Access }, call: CallContext) {
    this.#node = node;
    this.#checkReadable = (keys) => access.checkStillReadable(call, keys);
    this.#memory = call.consumer?.memory;
    call.onCancelled(() => {
      this.#isCancelled = true;
      this.#feed?.fail(new DomainError("canceled"));
    });
  }

  /** Watches the keys from revision `from`, passes the feed to `use`, and closes the feed when `use` finishes. */
  async withFeed<T>(keys: WatchedKeys, from: Revision, use: (feed: WatchFeed) => Promise<T>): Promise<T> {
    if (this.#isCancelled) throw new DomainError("canceled");
    const feed = new WatchFeed(this.#node, keys, from, () => this.#checkReadable(keys));
    this.#feed = feed;
    const bytes = KEY_COPIES * (keys.key.length + keys.rangeEnd.length);
    this.#memory?.charge(bytes);
    this.#memory?.releaseShares();
    try {
      return await use(feed);
    } finally {
      this.#feed = undefined;
      feed.close();
      this.#memory?.charge(-bytes);
    }
  }
}

/** A watch inside the server whose events are pulled one at a time. The Lock and Election services wait on it. */
export class WatchFeed {
  readonly #handle: WatchHandle;
  readonly #checkPermission: () => void;
  readonly #unsubscribe: () => void;
  readonly #queue = new Fifo<Event>();
  #queuedBytes = 0;
  /** The events that follow the queued ones. */
  #stored: StoredRevision | undefined;
  #failure: Error | undefined;
  #wake: (() => void) | undefined;

  constructor(node: Node, { key, rangeEnd }: WatchedKeys, from: Revision, checkPermission: () => void) {
    this.#checkPermission = checkPermission;
    this.#unsubscribe = node.state.authChanges.subscribe(() => this.#notify());
    const sink: WatchSink = {
      deliver: (events) => {
        this.#enqueue(events);
        return this.#queuedBytes < MAX_QUEUED_BYTES;
      },
      deliverStored: (events) => {
        this.#stored = events;
        this.#notify();
      },
      onCompacted: () => {
        this.fail(new DomainError("compacted"));
      },
      onUnreadable: () => {
        this.fail(new DomainError("damaged"));
      },
      isReady: () => !this.#stored && this.#queuedBytes < MAX_QUEUED_BYTES / 2,
    };
    const target = { key: key.slice(), rangeEnd: rangeEnd.slice(), noPut: false, noDelete: false };
    this.#handle = node.watch(target, from, sink);
  }

  /** Returns the next event. Rejects if the call was canceled or is not permitted, or after a compaction. */
  async next(): Promise<Event> {
    for (;;) {
      if (this.#failure) throw this.#failure;
      this.#checkPermission();
      const event = this.#queue.take();
      if (event) {
        this.#queuedBytes -= totalEventBytes([event]);
        return event;
      }
      if (this.#stored) {
        this.#enqueue(await this.#stored.nextPart());
        if (this.#stored.isDone) this.#stored = undefined;
        continue;
      }
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
  }

  fail(error: Error): void {
    this.#failure = error;
    this.#notify();
  }

  close(): void {
    this.#unsubscribe();
    this.#handle.remove();
  }

  #enqueue(events: readonly Event[]): void {
    for (const event of events) this.#queue.push(event);
    this.#queuedBytes += totalEventBytes(events);
    this.#notify();
  }

  #notify(): void {
    const wake = this.#wake;
    this.#wake = undefined;
    wake?.();
  }
}
