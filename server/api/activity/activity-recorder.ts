import type { NodeId } from "../../lib/base/ids.ts";
import type { WaitSources } from "../../lib/base/wait-sources.ts";
import { POLL_MS } from "../../lib/memory/client-limits.ts";
import type { ConnectionAccount } from "../../lib/memory/connection-account.ts";
import type { Clock } from "../../lib/ports/clock.ts";
import type { CallRecord } from "../../lib/rpc/call-record.ts";
import { BYTES_PER_OPERATION, callerOf, type Caller } from "./load.ts";
import { Period, type Totals, type Wait } from "./period.ts";
import { touchedKey, type TouchedKey } from "./touched-key.ts";

/** The owner calls `tick` at this interval. */
export const TICK_MS = 1000;
const PERIOD_MS = 10_000;
/** The finished periods that are kept. With the current one, they cover 50 to 60 seconds. */
const PAST_PERIODS = 5;
/** Each tick starts by recording every call, and halves the rate after this many samples. */
const SAMPLES_PER_RATE = 16;
/** A call above one of these sizes is always recorded, which costs little beside the call itself. */
const HEAVY_BYTES = 64 * 1024;
const HEAVY_THREAD_US = 2000;
/** One response of a stream in this many is charged the thread's time since the last charge. */
const RESPONSES_PER_CHARGE = 13;
/** A call replaces the slowest one only if it is this much slower. In a growing queue, every call would be a record. */
const SLOWER_FACTOR = 1.05;
/** A link counts as slow only if this many probes in a row were. */
const KEPT_PROBES = 3;

export interface ActivityDependencies {
  readonly sources: WaitSources;
  readonly clock: Pick<Clock, "unixMs">;
  /** Returns a number that is at least 0 and less than 1. */
  readonly random: () => number;
  readonly readCpuWaits: () => Pick<Totals, "cpuWaitMs" | "throttledMs">;
}

/**
 * Records where calls wait, and which clients and keys cause the load. The waits of every call are added up. The rankings
 * take a sample of under two hundred small calls a second, and their memory is fixed.
 */
export class ActivityRecorder {
  readonly waitsUs: Record<Wait, number> = {
    disk: 0,
    peers: 0,
    store: 0,
    eventLoop: 0,
    memory: 0,
    rateLimit: 0,
    client: 0,
  };
  readonly #dependencies: ActivityDependencies;
  readonly #probes = new Map<NodeId, { readonly atMs: number; readonly seconds: readonly number[] }>();
  #past: readonly Period[] = [];
  #current: Period;
  #calls = 0;
  /** The number of calls for which one sample stands. */
  #stride = 1;
  /** The calls before the next sample. Their number is random, so that no regular pattern of calls can hide a client. */
  #skips = 0;
  #samples = 0;
  #responses = 0;
  #ticks = 0;
  /** Each tick keeps only its slowest call, because the calls of one batch are equally slow and would fill the list. */
  #slowUs = 0;

  constructor(dependencies: ActivityDependencies) {
    this.#dependencies = dependencies;
    this.#current = new Period(this.readTotals());
  }

  /** The periods of the last minute, oldest first. */
  get periods(): readonly Period[] {
    return [...this.#past, this.#current];
  }

  readTotals(): Totals {
    const { clock, wal } = this.#dependencies.sources;
    return {
      atMs: clock.read(),
      calls: this.#calls,
      waitsUs: { ...this.waitsUs },
      idleMs: clock.readIdleMs(),
      ...this.#dependencies.readCpuWaits(),
      walAppends: wal.count,
      walMs: wal.totalMs,
      walStalledMs: wal.stalledMs,
    };
  }

  /** Returns the shortest of the last round trips to a peer, or undefined if too few probes have succeeded recently. */
  roundTripSeconds(peer: NodeId): number | undefined {
    const seconds = this.#probes.get(peer)?.seconds ?? [];
    return seconds.length < KEPT_PROBES ? undefined : Math.min(...seconds);
  }

  tick(): void {
    this.#ticks++;
    [this.#stride, this.#skips, this.#samples, this.#slowUs] = [1, 0, 0, 0];
    const nowMs = this.#dependencies.sources.clock.read();
    if (nowMs - this.#current.start.atMs < PERIOD_MS - TICK_MS / 2) return;
    this.#past = this.periods.slice(-PAST_PERIODS);
    this.#current = new Period(this.readTotals());
    for (const [peer, { atMs }] of this.#probes) if (nowMs - atMs > PERIOD_MS) this.#probes.delete(peer);
  }

  onRoundTrip(peer: NodeId, seconds: number): void {
    const all = [...(this.#probes.get(peer)?.seconds ?? []), seconds];
    this.#probes.set(peer, { atMs: this.#dependencies.sources.clock.read(), seconds: all.slice(-KEPT_PROBES) });
  }

  /** Records that a client has had unread responses for one more poll. */
  onBacklog({ user, link }: ConnectionAccount): void {
    const unreadUs = POLL_MS * 1000;
    this.waitsUs.client += unreadUs;
    this.#current.clients.add({ caller: callerOf(user ?? "", link.host) }, unreadUs).unreadUs += unreadUs;
  }

  /** A stream keeps its amounts until it is sampled, so they need no scaling. Its first response names its user. */
  onStreamed(call: CallRecord): void {
    if (++this.#responses === RESPONSES_PER_CHARGE) {
      this.#responses = 0;
      call.chargeThread(call.responseBytes);
    }
    if (isHeavy(call) || this.#takesSample() || call.connection.user === undefined) this.#recordStream(call);
  }

  onCallEnd(call: CallRecord, code: number): void {
    if (call.isTimed) this.#addWaits(call, code);
    const stride = this.#stride;
    if (isHeavy(call)) this.#record(call, 1);
    else if (this.#takesSample()) this.#record(call, stride);
  }

  #takesSample(): boolean {
    if (this.#skips-- > 0) return false;
    if (++this.#samples % SAMPLES_PER_RATE === 0) this.#stride *= 2;
    this.#skips = Math.floor(this.#dependencies.random() * (2 * this.#stride - 1));
    return true;
  }

  #addWaits(call: CallRecord, code: number): void {
    const { waitsUs } = this;
    this.#calls++;
    waitsUs.disk += call.disk;
    waitsUs.peers += call.peers;
    waitsUs.store += call.store;
    waitsUs.eventLoop += call.eventLoop;
    waitsUs.memory += call.memory;
    waitsUs.rateLimit += call.rateLimit;
    if (call.totalUs > this.#slowUs) this.#recordSlow(call, code);
  }

  #recordSlow(call: CallRecord, code: number): void {
    const { disk, peers, store, eventLoop, memory, rateLimit } = call;
    const item = {
      caller: identify(call),
      endUnixMs: this.#dependencies.clock.unixMs(),
      method: call.method.name,
      key: touchedKey(call, 0)?.key ?? "",
      bytes: call.requestBytes + call.responseBytes,
      code,
      waitsUs: { disk, peers, store, eventLoop, memory, rateLimit },
    };
    this.#slowUs = call.totalUs * SLOWER_FACTOR;
    this.#current.slowest.add({ id: this.#ticks, score: call.totalUs, item });
  }

  #recordStream(call: CallRecord): void {
    this.#record(call, 1);
    call.requests = call.requestBytes = call.responseBytes = call.threadUs = 0;
  }

  #record(call: CallRecord, scale: number): void {
    const caller = identify(call);
    const load = this.#current.clients.add({ caller }, scale * (1 + call.threadUs + call.rateLimit));
    load.count += scale * call.requests;
    load.receivedBytes += scale * call.requestBytes;
    load.sentBytes += scale * call.responseBytes;
    load.threadUs += scale * call.threadUs;
    load.rateLimitUs += scale * call.rateLimit;
    // A refused call has no response, and has touched no key.
    const touched = call.responseBytes === 0 ? undefined : touchedKey(call, this.#dependencies.random());
    if (touched) this.#recordKey(caller, touched, call, scale);
  }

  #recordKey(caller: Caller, touched: TouchedKey, call: CallRecord, scale: number): void {
    const { operation, key, prefix, bytes } = touched;
    const { work, prefixes, keys, largest } = this.#current;
    const [count, totalBytes] = [scale * touched.count * call.requests, scale * touched.count * bytes];
    const [weight, threadUs] = [count + totalBytes / BYTES_PER_OPERATION, scale * call.threadUs];
    const loads = [
      work.add({ caller, operation, key: prefix }, threadUs),
      prefixes.add({ operation, key: prefix }, weight),
    ];
    if (operation !== "list") loads.push(keys.add({ operation, key }, weight));
    for (const load of loads) {
      load.count += count;
      load[operation === "write" ? "receivedBytes" : "sentBytes"] += totalBytes;
      load.threadUs += threadUs;
    }
    // The size of one read is not known if others share its response.
    const isOneValue = operation === "write" || (operation === "read" && touched.count === 1);
    if (isOneValue && bytes > largest.minScore) largest.add({ id: key, score: bytes, item: { operation, key } });
  }
}

function isHeavy({ requestBytes, responseBytes, threadUs }: CallRecord): boolean {
  return requestBytes + responseBytes >= HEAVY_BYTES || threadUs >= HEAVY_THREAD_US;
}

/** Returns a call's client. The connection keeps the user, for its watchers and its unread responses. */
function identify({ user, origin, connection }: CallRecord): Caller {
  const caller = callerOf(user ?? origin.peerCommonName() ?? "", connection.link.host);
  connection.user = caller.user;
  return caller;
}
