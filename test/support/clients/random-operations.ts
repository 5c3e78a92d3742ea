import type { MessageInitShape } from "@bufbuild/protobuf";
import { seededRandom, type Random } from "#/server/lib/base/prng.ts";
import type { Client } from "#/server/client/client.ts";
import type { CompareSchema, RangeRequestSchema, RequestOpSchema } from "#/server/lib/proto/gen/rpc_pb.js";

type Range = MessageInitShape<typeof RangeRequestSchema>;
type Operation = MessageInitShape<typeof RequestOpSchema>;
type Compare = MessageInitShape<typeof CompareSchema>;

const KEYS = 60;
const MAX_LEASES = 12;
/** A TTL that is long enough that no lease expires while a test runs. */
const LEASE_TTL_SECONDS = 100_000n;
const MAX_TXN_DEPTH = 2;

/** A call that can be replayed on any number of clusters. */
export interface RecordedCall {
  readonly name: string;
  readonly make: (client: Client) => Promise<unknown>;
}

/**
 * Generates a reproducible sequence of calls of every kind that reads or writes keys, including some that the server
 * rejects. The caller reports the revision after each call, because compactions and historical reads choose their
 * revisions from it.
 */
export class RandomOperations {
  readonly #random: Random;
  readonly #leases: bigint[] = [];
  #nextLease = 1000n;
  #revision = 1;
  #compacted = 0;
  /**
   * Whether the current transaction deletes all keys from some key on. etcd's check for overlaps misses such a range, so
   * it panics if a later put keeps the value of a deleted key.
   */
  #hasOpenDelete = false;

  constructor(seed: number) {
    this.#random = seededRandom(seed);
  }

  get revision(): number {
    return this.#revision;
  }

  get compactedRevision(): number {
    return this.#compacted;
  }

  /** Records the revision from a response header. */
  observe(revision: number): void {
    this.#revision = Math.max(this.#revision, revision);
  }

  next(): RecordedCall {
    this.#hasOpenDelete = false;
    const roll = this.#random.below(1000);
    if (roll < 400) return this.#put();
    if (roll < 500) return this.#delete();
    if (roll < 700) return this.#range();
    if (roll < 940) return this.#txn();
    if (roll < 970) return this.#grant();
    if (roll < 980) return this.#revoke();
    if (roll < 997) return this.#leaseKeys();
    return this.#compact();
  }

  #put(): RecordedCall {
    const request = this.#putRequest();
    return { name: "put", make: (client) => client.kv.put(request) };
  }

  #delete(): RecordedCall {
    const request = { ...this.#keyRange(), prevKv: this.#chance(2) };
    return { name: "delete", make: (client) => client.kv.deleteRange(request) };
  }

  #range(): RecordedCall {
    const request = this.#rangeRequest();
    return { name: "range", make: (client) => client.kv.range(request) };
  }

  #txn(): RecordedCall {
    const request = this.#txnRequest(0);
    return { name: "txn", make: (client) => client.kv.txn(request) };
  }

  #grant(): RecordedCall {
    // Occasionally reuse the ID of an existing lease.
    const existingId = this.#chance(10) ? this.#leases[0] : undefined;
    const ID = existingId ?? this.#nextLease++;
    if (existingId === undefined) this.#leases.push(ID);
    if (this.#leases.length > MAX_LEASES) return this.#revoke();
    return { name: "grant", make: (client) => client.lease.leaseGrant({ ID, TTL: LEASE_TTL_SECONDS }) };
  }

  #revoke(): RecordedCall {
    const [ID = 7n] = this.#leases.splice(this.#random.below(Math.max(1, this.#leases.length)), 1);
    return { name: "revoke", make: (client) => client.lease.leaseRevoke({ ID }) };
  }

  #leaseKeys(): RecordedCall {
    const ID = this.#lease();
    const make = async (client: Client): Promise<unknown> => {
      const { header, grantedTTL, keys } = await client.lease.leaseTimeToLive({ ID, keys: true });
      return { header, grantedTTL, keys: keys.map((key) => Buffer.from(key).toString("hex")).toSorted() };
    };
    return { name: "lease keys", make };
  }

  #compact(): RecordedCall {
    const span = this.#revision - this.#compacted;
    // Never compact to revision 0. etcd accepts that once, and then returns the hash of an empty store as the hash at
    // the current revision.
    const revision = Math.max(1, this.#compacted + this.#random.below(span + 2));
    if (revision <= this.#revision) this.#compacted = Math.max(this.#compacted, revision);
    const request = { revision: BigInt(revision), physical: true };
    return { name: "compact", make: (client) => client.kv.compact(request) };
  }

  #putRequest() {
    const flags = this.#random.below(20);
    return {
      key: this.#key(),
      value: flags === 1 ? new Uint8Array() : this.#value(),
      lease: this.#chance(5) ? this.#lease() : 0n,
      prevKv: this.#chance(3),
      ignoreValue: flags === 1 && !this.#hasOpenDelete,
      ignoreLease: false,
    };
  }

  #rangeRequest(): Range {
    const keyRange = this.#keyRange();
    // Go's sort is stable only for short lists. In a long list, keys that tie on the sort target come in any order. An
    // open-ended range is therefore sorted only by key.
    const areTiesAllowed = keyRange.rangeEnd[0] !== 0;
    return {
      ...keyRange,
      limit: BigInt(this.#chance(2) ? this.#random.below(8) : 0),
      revision: BigInt(this.#chance(4) ? this.#random.below(this.#revision + 2) : 0),
      sortOrder: this.#random.below(3),
      sortTarget: areTiesAllowed ? this.#random.below(5) : 0,
      keysOnly: this.#chance(8),
      countOnly: this.#chance(8),
      minModRevision: BigInt(this.#chance(8) ? this.#random.below(this.#revision) : 0),
      maxCreateRevision: BigInt(this.#chance(8) ? this.#random.below(this.#revision) : 0),
    };
  }

  #txnRequest(depth: number) {
    return {
      compare: this.#randomList(3, () => this.#compare()),
      success: this.#randomList(4, () => this.#operation(depth)),
      failure: this.#randomList(3, () => this.#operation(depth)),
    };
  }

  #operation(depth: number): Operation {
    const roll = this.#random.below(depth < MAX_TXN_DEPTH ? 10 : 8);
    if (roll < 4) return { request: { case: "requestPut", value: this.#putRequest() } };
    if (roll < 6) return { request: { case: "requestRange", value: { ...this.#rangeRequest(), revision: 0n } } };
    if (roll >= 8) return { request: { case: "requestTxn", value: this.#txnRequest(depth + 1) } };
    const keyRange = this.#keyRange();
    this.#hasOpenDelete ||= keyRange.rangeEnd[0] === 0;
    return { request: { case: "requestDeleteRange", value: { ...keyRange, prevKv: true } } };
  }

  #compare(): Compare {
    const common = { result: this.#random.below(4), ...(this.#chance(4) ? this.#keyRange() : { key: this.#key() }) };
    const counter = BigInt(this.#random.below(this.#revision + 1));
    switch (this.#random.below(5)) {
      case 0:
        return { ...common, target: 0, targetUnion: { case: "version", value: BigInt(this.#random.below(4)) } };
      case 1:
        return { ...common, target: 1, targetUnion: { case: "createRevision", value: counter } };
      case 2:
        return { ...common, target: 2, targetUnion: { case: "modRevision", value: counter } };
      case 3:
        return { ...common, target: 3, targetUnion: { case: "value", value: this.#value() } };
      default:
        return { ...common, target: 4, targetUnion: { case: "lease", value: this.#lease() } };
    }
  }

  #keyRange(): { readonly key: Uint8Array; readonly rangeEnd: Uint8Array } {
    const none = new Uint8Array();
    const roll = this.#random.below(20);
    if (roll < 10) return { key: this.#key(), rangeEnd: none };
    if (roll === 19) return { key: this.#key(), rangeEnd: Uint8Array.of(0) };
    const from = this.#random.below(KEYS);
    return { key: keyOf(from), rangeEnd: keyOf(from + this.#random.below(6)) };
  }

  #key(): Uint8Array {
    return keyOf(this.#random.below(KEYS));
  }

  #value(): Uint8Array {
    return Buffer.from(`v${this.#random.below(50)}`.repeat(1 + this.#random.below(20)));
  }

  /** Picks a lease ID. It occasionally returns 0, which is not an existing lease. */
  #lease(): bigint {
    return this.#leases[this.#random.below(this.#leases.length + (this.#chance(10) ? 1 : 0))] ?? 0n;
  }

  #randomList<T>(limit: number, make: () => T): T[] {
    return Array.from({ length: this.#random.below(limit) }, make);
  }

  #chance(oneIn: number): boolean {
    return this.#random.below(oneIn) === 0;
  }
}

function keyOf(number: number): Uint8Array {
  return Buffer.from(`key/${String(number).padStart(3, "0")}`);
}
