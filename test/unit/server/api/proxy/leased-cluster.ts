import { create, fromBinary, isMessage, toBinary, type Message } from "@bufbuild/protobuf";
import type { GenMessage } from "@bufbuild/protobuf/codegenv2";
import { byteString } from "#/server/lib/base/byte-string.ts";
import type { Timing } from "#/server/client/timing.ts";
import { toWatchEvent } from "#/server/state/mvcc/events.ts";
import type { KeyValue } from "#/server/lib/proto/gen/kv_pb.js";
import { Event_EventType as EventType } from "#/server/lib/proto/gen/kv_pb.js";
import {
  CompactionResponseSchema,
  DeleteRangeResponseSchema,
  PutResponseSchema,
  TxnResponseSchema,
} from "#/server/lib/proto/gen/rpc_pb.js";
import { spanOf } from "#/server/api/proxy/keys/key-span.ts";
import { leasingKv } from "#/server/api/proxy/leasing/leasing-kv.ts";
import type { SessionLeases } from "#/server/api/proxy/upstream/session-leases.ts";
import type { UpstreamKv } from "#/server/api/proxy/upstream/upstream-kv.ts";
import type { OpenWatch } from "#/server/api/proxy/watch/watch-ranges.ts";
import { Code, RpcError } from "#/server/lib/rpc/status.ts";
import { ManualTiming } from "#/test/support/time/manual-timing.ts";
import { TestMachine, bytes } from "#/test/support/storage/test-machine.ts";
import { ClusterWatch, type RevisionEvents } from "./cluster-watch.ts";

/**
 * The leasing prefix that all proxies in these tests use. A proxy owns a key, and may serve it from its cache, while it
 * holds the leasing key, which is this prefix followed by the key.
 */
export const PREFIX = "leasing/";

/** The simulated network between a proxy and the cluster, with its delays and failures. */
export interface NetworkLink {
  /** Delays each message. */
  readonly pause: () => Promise<void>;
  /** Delays watch responses, in place of `pause`. */
  readonly watchPause?: () => Promise<void>;
  /** Returns whether a call loses its request (`there`), its response (`back`) or neither (undefined). */
  readonly fails?: () => "there" | "back" | undefined;
  /** Reports whether the link is partitioned, which blocks all messages. */
  readonly isCut?: () => boolean;
  /** Returns how far the proxy's clock is ahead of its timers, which simulates a process pause. */
  readonly lateMs?: () => number;
  /** Reports whether a watch loses its connection, along with the response in transit. */
  readonly breaks?: () => boolean;
}

const INSTANT_LINK: NetworkLink = { pause: () => Promise.resolve() };
const UNAVAILABLE_ERROR = new RpcError(Code.UNAVAILABLE, "the member is away");

/**
 * A simulated cluster for testing leasing proxies. It consists of one real state machine. Time advances only when the
 * test advances it.
 */
export class LeasedCluster {
  readonly machine = new TestMachine();
  readonly timing = new ManualTiming();
  /** The events that watches deliver. */
  readonly history: RevisionEvents[] = [];
  readonly #leases = new Map<bigint, { readonly ttlSeconds: number; expiresMs: number }>();
  readonly #listeners = new Set<() => void>();
  #nextLease = 100n;
  #compactedTo = 0n;

  get revision(): bigint {
    return BigInt(this.machine.machine.mvcc.currentRevision);
  }

  /** The lowest revision at which a watch can start. */
  get compactedTo(): bigint {
    return this.#compactedTo;
  }

  get leases(): readonly bigint[] {
    return [...this.#leases.keys()];
  }

  /** A KV client that accesses the cluster directly, without leasing. */
  get direct(): UpstreamKv {
    return this.kvOver(INSTANT_LINK);
  }

  /** Returns the key's record as of a revision. */
  keyAt(key: string, revision: bigint): KeyValue | undefined {
    let found: KeyValue | undefined;
    for (const { events } of this.history) {
      for (const { type, kv } of events) {
        if (!kv || kv.modRevision > revision || byteString(kv.key) !== key) continue;
        found = type === EventType.DELETE ? undefined : kv;
      }
    }
    return found;
  }

  /** Returns the existing leasing keys as `key=value` strings. */
  leasingKeys(): readonly string[] {
    const { kvs } = this.machine.range({ key: bytes(PREFIX), rangeEnd: bytes("leasing0") });
    return kvs.map(({ key, value }) => `${byteString(key)}=${byteString(value)}`);
  }

  /** Advances the clock and revokes the leases that have expired. */
  async advance(ms: number): Promise<void> {
    await this.timing.advance(ms);
    for (const [ID, { expiresMs }] of this.#leases) if (expiresMs <= this.timing.nowMs()) this.revoke(ID);
  }

  /** Compacts the watch history, so that a watch cannot resume from before the current revision. */
  compact(): void {
    this.#compactedTo = this.revision;
  }

  revoke(ID: bigint): void {
    if (this.#leases.delete(ID)) this.#apply({ leaseRevoke: { ID } });
  }

  grant(ttlSeconds: number): bigint {
    const ID = this.#nextLease++;
    this.#apply({ leaseGrant: { ID, TTL: BigInt(ttlSeconds) } });
    this.#leases.set(ID, { ttlSeconds, expiresMs: this.timing.nowMs() + ttlSeconds * 1000 });
    return ID;
  }

  /** Creates a proxy whose calls and events use the given link. `calls` records its KV requests to the cluster. */
  proxy(link: NetworkLink = INSTANT_LINK) {
    const calls: string[] = [];
    const warnings: string[] = [];
    const logger = {
      debug: () => undefined,
      info: () => undefined,
      warn: (message: string, fields?: object) => void warnings.push(`${message} ${JSON.stringify(fields)}`),
      error: () => undefined,
    };
    const kv = this.kvOver(link, (call) => calls.push(call));
    const { timing: clock } = this;
    const timing: Timing = {
      nowMs: () => clock.nowMs() + (link.lateMs?.() ?? 0),
      sleep: (ms, signal) => clock.sleep(ms, signal),
    };
    const leasing = leasingKv({
      kv,
      openWatch: this.watchesOver(link),
      leases: this.#leasesOver(link),
      prefix: PREFIX,
      logger,
      timing,
    });
    return { ...leasing, calls, warnings };
  }

  kvOver(link: NetworkLink, onCall: (call: string) => void = () => undefined): UpstreamKv {
    const call = <T>(name: string, apply: () => T): Promise<T> => {
      onCall(name);
      return roundTrip(link, apply);
    };
    return {
      range: (request) => call("range", () => this.machine.range(request)),
      put: (put) => call("put", () => this.#execute(PutResponseSchema, { put })),
      deleteRange: (deleteRange) =>
        call("deleteRange", () => this.#execute(DeleteRangeResponseSchema, { deleteRange })),
      txn: (txn) => call("txn", () => this.#execute(TxnResponseSchema, { txn })),
      compact: () => call("compact", () => create(CompactionResponseSchema)),
    };
  }

  watchesOver(link: NetworkLink): OpenWatch {
    return (keys, _token, sink) => {
      const watch = new ClusterWatch(this, spanOf(keys), sink, async () => {
        await transmit({ ...link, pause: link.watchPause ?? link.pause });
        return link.breaks?.() !== true;
      });
      const listener = (): void => void watch.run();
      this.#listeners.add(listener);
      listener();
      return {
        close: () => {
          watch.close();
          this.#listeners.delete(listener);
        },
      };
    };
  }

  #leasesOver(link: NetworkLink): SessionLeases {
    return {
      grant: (ttlSeconds) =>
        roundTrip(link, () => ({ leaseId: this.grant(ttlSeconds), ttlSeconds, revision: this.revision })),
      renew: (ID) =>
        roundTrip(link, () => {
          const lease = this.#leases.get(ID);
          if (lease) lease.expiresMs = this.timing.nowMs() + lease.ttlSeconds * 1000;
          return lease?.ttlSeconds ?? 0;
        }),
      revoke: (ID) => roundTrip(link, () => this.revoke(ID)),
    };
  }

  #execute<T extends Message>(schema: GenMessage<T>, init: Parameters<TestMachine["apply"]>[0]): T {
    const message = this.machine.resolve<Message>(this.#apply(init).response!);
    if (!isMessage(message, schema)) throw new Error(`the response is a ${message.$typeName}`);
    return fromBinary(schema, toBinary(schema, message));
  }

  #apply(init: Parameters<TestMachine["apply"]>[0]) {
    const outcome = this.machine.apply(init);
    if (outcome.fault !== undefined) throw new RpcError(Code.FAILED_PRECONDITION, outcome.fault);
    if (outcome.changes.length > 0) {
      this.history.push({ revision: BigInt(outcome.revision), events: outcome.changes.map(toWatchEvent) });
      for (const listener of this.#listeners) listener();
    }
    return outcome;
  }
}

/** Simulates a request and its response. During a partition the call waits, as it would for a connection. */
async function roundTrip<T>(link: NetworkLink, apply: () => T): Promise<T> {
  const failedDirection = link.fails?.();
  await transmit(link);
  if (failedDirection === "there") throw UNAVAILABLE_ERROR;
  const response = apply();
  await transmit(link);
  if (failedDirection === "back") throw UNAVAILABLE_ERROR;
  return response;
}

async function transmit(link: NetworkLink): Promise<void> {
  do await link.pause();
  while (link.isCut?.() === true);
}
