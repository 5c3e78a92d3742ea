import { setTimeout as sleep } from "node:timers/promises";
import type { Client } from "#/server/client/client.ts";
import { AwakeClock } from "#/test/support/time/awake-clock.ts";
import { longestGap } from "./longest-gap.ts";
import type { AcknowledgedWrite, StoredKey } from "./no-write-lost.ts";

const ATTEMPT_TIMEOUT_MS = 1000;
const FAILURE_PAUSE_MS = 20;
const MAX_CATCH_UP_MS = 1000;
const KEYS_PER_PAGE = 1000;
const VALUE_BYTES = 64;
/**
 * The write rate of one lane, which is a loop that sends one write at a time. The rate is low so that the client
 * reaches its total rate even when responses are slow.
 */
const WRITES_PER_SECOND_PER_LANE = 2;

/** The prefix of all keys that the client writes. */
export const APPEND_PREFIX = "appended/";

/** The write rate and the members to write to. */
export interface AppendOptions {
  /** The number of writes per second. Use 0 if the scenario must not write. */
  readonly perSecond: number;
  /** Returns the members that are currently usable. Called before every write. */
  readonly endpoints: () => readonly Client[];
}

/**
 * Writes new keys from several concurrent loops, called lanes. Each lane sends one write at a time, and each write has
 * a unique key. An unacknowledged write may or may not have been applied. It is never retried, so every response
 * corresponds to exactly one revision.
 */
export class AppendingClient {
  readonly #options: AppendOptions;
  readonly #writes: AcknowledgedWrite[] = [];
  readonly #acknowledgmentTimes: { readonly atMs: number; readonly awakeMs: number }[] = [];
  /** Excludes pauses of this process, so that a stalled machine does not count as a cluster outage. */
  readonly #clock = new AwakeClock();
  readonly #lanes: Promise<void>[] = [];
  #failures = 0;
  #isStopped = false;

  constructor(options: AppendOptions) {
    this.#options = options;
  }

  start(): void {
    this.#clock.start();
    const laneCount = Math.ceil(this.#options.perSecond / WRITES_PER_SECOND_PER_LANE);
    const intervalMs = (1000 * laneCount) / this.#options.perSecond;
    for (let lane = 0; lane < laneCount; lane++) this.#lanes.push(this.#runLane(lane, intervalMs));
  }

  /** The acknowledged writes, in order of acknowledgment. */
  get writes(): readonly AcknowledgedWrite[] {
    return this.#writes;
  }

  get failures(): number {
    return this.#failures;
  }

  get perSecond(): number {
    const [first = 0, last = 0] = [this.#acknowledgmentTimes[0]?.atMs, this.#acknowledgmentTimes.at(-1)?.atMs];
    return last > first ? (this.#acknowledgmentTimes.length * 1000) / (last - first) : 0;
  }

  /**
   * Returns the longest time without an acknowledgment since `sinceMs`, excluding pauses of this process. A gap that
   * began before `sinceMs` counts in full. While the client is running, the time since the last acknowledgment counts
   * too.
   */
  longestGapMs(sinceMs = 0): number {
    const from = Math.max(
      0,
      this.#acknowledgmentTimes.findLastIndex(({ atMs }) => atMs < sinceMs),
    );
    const timestamps = this.#acknowledgmentTimes.slice(from).map(({ awakeMs }) => awakeMs);
    return longestGap(this.#isStopped ? timestamps : [...timestamps, this.#clock.nowMs()]);
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#lanes);
    this.#clock.stop();
  }

  async #runLane(lane: number, intervalMs: number): Promise<void> {
    let [endpointIndex, dueMs] = [lane, performance.now() + (lane * intervalMs) / 7];
    for (let sequence = 0; !this.#isStopped; sequence++) {
      await sleep(Math.max(0, dueMs - performance.now()));
      // Catch up after slow responses, but not after an outage.
      dueMs = Math.max(dueMs + intervalMs, performance.now() - MAX_CATCH_UP_MS);
      const clients = this.#options.endpoints();
      const client = clients[endpointIndex % Math.max(1, clients.length)];
      if (client && (await this.#write(client, lane, sequence))) continue;
      endpointIndex++;
      await sleep(FAILURE_PAUSE_MS);
    }
  }

  async #write({ kv }: Client, lane: number, sequence: number): Promise<boolean> {
    const key = `${APPEND_PREFIX}${String(lane)}/${String(sequence).padStart(7, "0")}`;
    const value = key.padEnd(VALUE_BYTES, ".");
    try {
      const request = { key: Buffer.from(key), value: Buffer.from(value) };
      const { header } = await kv.put(request, { timeoutMs: ATTEMPT_TIMEOUT_MS });
      this.#writes.push({ lane, key, value, revision: Number(header?.revision) });
      this.#acknowledgmentTimes.push({ atMs: performance.now(), awakeMs: this.#clock.nowMs() });
      return true;
    } catch {
      this.#failures++;
      return false;
    }
  }
}

/** Returns all keys under the append prefix, using linearizable reads. */
export async function readAppendedKeys({ kv }: Client): Promise<ReadonlyMap<string, StoredKey>> {
  const storedKeys = new Map<string, StoredKey>();
  const rangeEnd = Buffer.from(`${APPEND_PREFIX.slice(0, -1)}0`);
  let revision = 0n;
  for (let from = Buffer.from(APPEND_PREFIX); ;) {
    const page = await kv.range({ key: from, rangeEnd, limit: BigInt(KEYS_PER_PAGE), revision }, { timeoutMs: 10_000 });
    // Read all pages at the same revision.
    if (revision === 0n) revision = page.header?.revision ?? 0n;
    for (const { key, value, createRevision, modRevision } of page.kvs) {
      storedKeys.set(Buffer.from(key).toString(), {
        value: Buffer.from(value).toString(),
        createRevision: Number(createRevision),
        modRevision: Number(modRevision),
      });
    }
    const last = page.kvs.at(-1);
    if (!page.more || !last) return storedKeys;
    from = Buffer.concat([last.key, Buffer.of(0)]);
  }
}
