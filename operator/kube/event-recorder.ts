import type { Clock, Timer } from "./clock.ts";
import { ExpiringCache } from "./expiring-cache.ts";
import { eventKind } from "./kinds.ts";
import type { KubeClient } from "./kube-client.ts";
import { KubeError, isFault } from "./kube-error.ts";
import type { KubeObject } from "./kube-object.ts";
import { microTime } from "./micro-time.ts";
import { TokenBucket } from "./token-bucket.ts";

/** An event that repeats within this time belongs to the same series (client-go: finishTime). */
const SERIES_WINDOW_MS = 6 * 60_000;
/** A series is written at most once in this time. */
const SERIES_WRITE_INTERVAL_MS = 60_000;
/** The rate limit for each object: a burst that covers a whole membership change, then one event every ten seconds. */
const OBJECT_RATE_LIMIT = { burst: 60, perSecond: 0.1 } as const;
/** The time after which an unused rate limiter is full again, and so no different from a new one. */
const REFILL_MS = (1000 * OBJECT_RATE_LIMIT.burst) / OBJECT_RATE_LIMIT.perSecond;
/** The maximum number of queued events. Further events are dropped. */
const MAX_QUEUED_EVENTS = 200;
/** The maximum number of series, and of rate limiters, that are cached. The oldest are evicted first. */
const MAX_CACHE_ENTRIES = 2_000;
/** The maximum length of a note, which the API server enforces (events.k8s.io/v1). */
const NOTE_CHARACTERS_MAX = 1024;
/** The maximum length of the object's name within an event's name. It leaves space for the suffix. */
const NAME_CHARACTERS_MAX = 200;

/** An event about an object, as `kubectl describe` shows it. */
export interface EventNotice {
  readonly regarding: KubeObject;
  readonly type: "Normal" | "Warning";
  /** Why the event occurred, in one CamelCase word. */
  readonly reason: string;
  /** The action that was taken, in one CamelCase word. */
  readonly action: string;
  readonly note: string;
  /**
   * An optional group name. Each group has its own rate limit per object, so that its events do not crowd out the
   * others.
   */
  readonly rateLimitGroup?: string;
}

/** The dependencies and settings of an event recorder. */
export interface RecorderOptions {
  readonly client: KubeClient;
  readonly clock: Clock;
  /** The identity of this operator instance, which names its pod. */
  readonly instance: string;
  /** Called for each event that is not written. Events are best effort, so losing one is not an error. */
  readonly onDropped: (notice: EventNotice, reason: string) => void;
}

/** The repeated occurrences of one event, which are stored as a single Event object with a count. */
interface Series {
  readonly notice: EventNotice;
  readonly name: string;
  count: number;
  writtenCount: number;
  timer: Timer | undefined;
}

/**
 * Writes Kubernetes events in the background, and merges repeated ones into a series. Emitting an event never fails or
 * blocks.
 */
export class EventRecorder {
  readonly #options: RecorderOptions;
  readonly #series = new ExpiringCache<Series>(SERIES_WINDOW_MS, MAX_CACHE_ENTRIES);
  readonly #buckets = new ExpiringCache<TokenBucket>(REFILL_MS, MAX_CACHE_ENTRIES);
  #queuedCount = 0;
  #sequence = 0;
  #sending: Promise<void> = Promise.resolve();

  constructor(options: RecorderOptions) {
    this.#options = options;
  }

  /** Queues an event for writing. */
  emit(event: EventNotice): void {
    const notice = { ...event, regarding: identityOf(event.regarding) };
    const nowMs = this.#options.clock.monotonicMs();
    const key = seriesKey(notice);
    const existing = this.#series.get(key, nowMs);
    if (existing) {
      this.#series.set(key, existing, nowMs);
      return this.#repeat(existing);
    }
    if (!this.#bucket(`${notice.regarding.metadata.uid ?? ""}/${notice.rateLimitGroup ?? ""}`, nowMs).tryTake(nowMs)) {
      return this.#options.onDropped(notice, "too many events for one object");
    }
    const name = this.#eventName(notice.regarding.metadata.name);
    this.#series.set(key, { notice, name, count: 1, writtenCount: 1, timer: undefined }, nowMs);
    this.#send(notice, () =>
      this.#options.client.create(eventKind, this.#buildEvent(notice, name), { attemptsMax: 3 }),
    );
  }

  /** Resolves when all events emitted so far, including updates to series, have been written or dropped. */
  async flush(): Promise<void> {
    for (const series of this.#series.values()) {
      series.timer?.cancel();
      series.timer = undefined;
      if (series.count > series.writtenCount) this.#writeSeries(series);
    }
    await this.#sending;
  }

  #repeat(series: Series): void {
    series.count++;
    if (series.timer) return;
    this.#writeSeries(series);
    series.timer = this.#options.clock.after(SERIES_WRITE_INTERVAL_MS, () => {
      series.timer = undefined;
      if (series.count > series.writtenCount) this.#writeSeries(series);
    });
  }

  #writeSeries(series: Series): void {
    const { client, clock } = this.#options;
    const { notice, name, count } = series;
    series.writtenCount = count;
    const key = { namespace: namespaceOf(notice.regarding), name };
    const patch = { series: { count, lastObservedTime: microTime(clock.unixMs()) } };
    this.#send(notice, async () => {
      try {
        await client.mergePatch(eventKind, key, patch, { attemptsMax: 3 });
      } catch (error) {
        // The API server keeps events for an hour. The next occurrence starts a new series.
        if (isFault(error, "NotFound")) this.#series.forget(seriesKey(notice));
        else throw error;
      }
    });
  }

  #send(notice: EventNotice, write: () => Promise<unknown>): void {
    if (this.#queuedCount >= MAX_QUEUED_EVENTS) return this.#options.onDropped(notice, "the event queue is full");
    this.#queuedCount++;
    this.#sending = this.#sending.then(async () => {
      try {
        await write();
      } catch (error) {
        if (!(error instanceof KubeError)) throw error;
        this.#options.onDropped(notice, error.message);
      } finally {
        this.#queuedCount--;
      }
    });
  }

  #buildEvent({ regarding, type, reason, action, note }: EventNotice, name: string): object {
    const { apiVersion, kind, metadata } = regarding;
    return {
      metadata: { name, namespace: namespaceOf(regarding) },
      eventTime: microTime(this.#options.clock.unixMs()),
      reportingController: "kvorum.io/operator",
      reportingInstance: this.#options.instance.slice(0, 128),
      regarding: {
        apiVersion,
        kind,
        name: metadata.name,
        namespace: metadata.namespace,
        uid: metadata.uid,
        resourceVersion: metadata.resourceVersion,
      },
      type,
      reason,
      action,
      note: note.length > NOTE_CHARACTERS_MAX ? `${note.slice(0, NOTE_CHARACTERS_MAX - 1)}…` : note,
    };
  }

  #bucket(key: string, nowMs: number): TokenBucket {
    const bucket = this.#buckets.get(key, nowMs) ?? new TokenBucket(OBJECT_RATE_LIMIT, nowMs);
    this.#buckets.set(key, bucket, nowMs);
    return bucket;
  }

  #eventName(objectName: string): string {
    const timestamp = this.#options.clock.unixMs().toString(16);
    return `${objectName.slice(0, NAME_CHARACTERS_MAX)}.${timestamp}-${(this.#sequence++).toString(16)}`;
  }
}

function seriesKey({ regarding, type, reason, action, note }: EventNotice): string {
  return JSON.stringify([regarding.metadata.uid, type, reason, action, note]);
}

function namespaceOf({ metadata }: KubeObject): string {
  return metadata.namespace ?? "default";
}

/** Returns the fields of an object that an event names. A series outlives that version, and must not keep all of it. */
function identityOf({ apiVersion, kind, metadata: { name, namespace, uid, resourceVersion } }: KubeObject): KubeObject {
  return { apiVersion, kind, metadata: { name, namespace, uid, resourceVersion } } as KubeObject;
}
