import { pause, type Clock } from "./clock.ts";
import { KubeError, isFault } from "./kube-error.ts";
import type { KubeClient, ObjectList, Selection, WatchEvent } from "./kube-client.ts";
import type { KubeObject } from "./kube-object.ts";
import type { ResourceKind } from "./resource-kind.ts";
import { isOlder } from "./resource-version.ts";

/**
 * The server closes a watch after a random time in this range, so that watches eventually move to other API servers.
 */
const WATCH_SECONDS_MIN = 300;
const WATCH_SECONDS_MAX = 600;
/** An idle watch receives a bookmark about once a minute. After three minutes without data, it counts as broken. */
const IDLE_TIMEOUT_MS = 180_000;
/** The range of the backoff between failed attempts. The delay doubles each time. */
const RECONNECT_MIN_MS = 500;
const RECONNECT_MAX_MS = 10_000;
/** A watch that has lasted this long counts as successful. */
const HEALTHY_WATCH_MS = 5_000;
/** After this many consecutive failures the reflector lists again, because the resource version may be the cause. */
const WATCH_FAILURES_MAX = 5;

/** Receives the lists and watch events of a reflector. */
export interface ReflectorSink<T> {
  /**
   * Receives a complete list. `wasRolledBack` means that the server was rolled back, for example by a restore, so any
   * newer versions seen before are invalid.
   */
  onList(list: ObjectList<T>, wasRolledBack: boolean): void;
  onEvent(event: Exclude<WatchEvent<T>, { type: "BOOKMARK" }>): void;
}

/** The dependencies and settings of a reflector. */
export interface ReflectorOptions<T extends KubeObject> {
  readonly client: KubeClient;
  readonly kind: ResourceKind<T>;
  readonly selection: Selection;
  readonly clock: Clock;
  readonly random: () => number;
  readonly sink: ReflectorSink<T>;
  /** Called when a list or watch fails, which leaves the objects out of date. */
  readonly onProblem: (problem: string, error: KubeError) => void;
}

/**
 * Lists the selected objects once and then watches them. A watch that ends is resumed from its last resource version.
 * The reflector lists again only if the server has dropped that version, or if watches time out or keep failing.
 */
export class Reflector<T extends KubeObject> {
  readonly #options: ReflectorOptions<T>;
  readonly #stopped = new AbortController();
  /** The version from which the watch resumes. Undefined means that a list is needed first. */
  #resourceVersion: string | undefined;
  /** The latest version seen. A new list is never older, unless the server has been rolled back. */
  #latestVersion: string | undefined;
  #failures = 0;

  constructor(options: ReflectorOptions<T>) {
    this.#options = options;
  }

  /** Lists and watches until `stop` is called. */
  async run(): Promise<void> {
    const { signal } = this.#stopped;
    while (!signal.aborted) {
      try {
        await this.#listAndWatch(signal);
      } catch (error) {
        if (signal.aborted) return;
        if (!(error instanceof KubeError)) throw error;
        this.#handleFailure(error);
      }
      if (this.#failures > 0) await pause(this.#options.clock, this.#delayMs(), signal);
    }
  }

  /** Stops at once, and drops any events in flight. */
  stop(): void {
    this.#stopped.abort();
  }

  async #listAndWatch(signal: AbortSignal): Promise<void> {
    const { client, kind, selection, sink } = this.#options;
    if (this.#resourceVersion === undefined) {
      const list = await client.list(kind, selection, { signal });
      sink.onList(list, isOlder(list.resourceVersion, this.#latestVersion));
      this.#advanceTo(list.resourceVersion);
    }
    if (this.#resourceVersion !== undefined) await this.#watch(this.#resourceVersion, signal);
  }

  async #watch(resourceVersion: string, signal: AbortSignal): Promise<void> {
    const { client, kind, selection, clock, random, sink } = this.#options;
    const startMs = clock.monotonicMs();
    const timeoutSeconds = Math.round(WATCH_SECONDS_MIN + random() * (WATCH_SECONDS_MAX - WATCH_SECONDS_MIN));
    const watchOptions = { ...selection, resourceVersion, timeoutSeconds, idleTimeoutMs: IDLE_TIMEOUT_MS };
    let events = 0;
    try {
      for await (const event of client.watch(kind, watchOptions, signal)) {
        if (signal.aborted) return;
        events++;
        if (event.type === "BOOKMARK") {
          this.#advanceTo(event.resourceVersion);
        } else {
          sink.onEvent(event);
          this.#advanceTo(event.object.metadata.resourceVersion);
        }
      }
    } finally {
      if (events > 0 || clock.monotonicMs() - startMs >= HEALTHY_WATCH_MS) this.#failures = 0;
    }
    // Back off if the server closes watches immediately, to avoid a busy loop.
    if (events === 0 && clock.monotonicMs() - startMs < HEALTHY_WATCH_MS) this.#failures++;
  }

  #advanceTo(resourceVersion: string | undefined): void {
    this.#resourceVersion = resourceVersion;
    this.#latestVersion = resourceVersion;
  }

  #handleFailure(error: KubeError): void {
    const { onProblem, kind } = this.#options;
    // An idle timeout has already taken long enough, so it needs no backoff. It does require a new list, because the
    // server may have been rolled back to before the requested version. kube-apiserver accepts such a watch, and then
    // sends nothing while it waits for that version.
    const isIdleTimeout = isFault(error, "Timeout") && error.status === undefined;
    if (!isIdleTimeout) this.#failures++;
    const isDown = error.fault.kind === "Unavailable" && !error.fault.isSent;
    const hasFailedTooOften = this.#failures >= WATCH_FAILURES_MAX && !isDown;
    if (isIdleTimeout || hasFailedTooOften || isFault(error, "Gone")) this.#resourceVersion = undefined;
    const hint = isFault(error, "NotFound") ? `: is the ${kind.kind} CRD installed?` : "";
    onProblem(`failed to watch ${kind.plural}${hint}`, error);
  }

  #delayMs(): number {
    const ceilingMs = Math.min(RECONNECT_MAX_MS, RECONNECT_MIN_MS * 2 ** (this.#failures - 1));
    return ceilingMs * (0.5 + this.#options.random() / 2);
  }
}
