import { byteString } from "../../../lib/base/byte-string.ts";
import { equalBytes } from "../../../lib/base/bytes.ts";
import type { KeyValue } from "../../../lib/proto/gen/kv_pb.js";
import type { Compare, RequestOp, TxnResponse } from "../../../lib/proto/gen/rpc_pb.js";
import { Code, RpcError } from "../../../lib/rpc/status.ts";
import { changedKeys, keyChanges, type ChangedKeys, type KeyChange } from "../keys/changed-keys.ts";
import { revokeOwnership } from "./revoke-ownership.ts";
import { NO_END, type KeyInterval } from "../keys/key-namespace.ts";
import type { KeyOwner, KeyOwnerDependencies } from "./key-owner.ts";
import { spanContains, spanOf } from "../keys/key-span.ts";
import { compareCreateRevision, guardedTxn, compareNoLease } from "./leasing-txns.ts";
import type { OwnedKey } from "./owned-key.ts";
import type { Origin } from "../upstream/upstream.ts";
import type { OpenWatch } from "../watch/watch-ranges.ts";

/**
 * The maximum number of attempts at a write. A retry can fail too, because other proxies may reacquire the keys between
 * attempts.
 */
const MAX_ATTEMPTS = 100;
/** The maximum number of this proxy's own keys that are released concurrently for one write. */
const MAX_CONCURRENT_RELEASES = 32;

/** The dependencies of `LeasingWrites`. */
export interface LeasingWritesDependencies extends KeyOwnerDependencies {
  readonly owner: KeyOwner;
  readonly openWatch: OpenWatch;
}

/** The keys that a write needs exclusive access to. */
interface WriteScope {
  /** Single keys. If this proxy owns one of them, it keeps that ownership. */
  readonly retainedKeys: readonly Uint8Array[];
  /**
   * The keys that no proxy may own during the write, not even this proxy. These are ranges, and keys that the write
   * attaches to a lease. That lease's expiry would delete the key without notifying its owner first.
   */
  readonly unownedIntervals: readonly KeyInterval[];
  /** The intervals of the leasing keys for `retainedKeys` and `unownedIntervals`. */
  readonly leasingIntervals: readonly KeyInterval[];
}

/** A write to a key that this proxy owns. */
interface OwnedKeyWrite {
  readonly key: Uint8Array;
  readonly owned: OwnedKey;
  readonly end: (changes: readonly KeyChange[]) => void;
}

/**
 * Writes keys once no other proxy owns them. This is the writer's side of etcd's leasing protocol, in which a proxy may
 * serve the keys that it owns from its cache. Each owned key has a leasing key in the cluster, which records its owner.
 */
export class LeasingWrites {
  readonly #dependencies: LeasingWritesDependencies;

  constructor(dependencies: LeasingWritesDependencies) {
    this.#dependencies = dependencies;
  }

  /**
   * Runs the operations in a transaction whose compares check that no other proxy owns the keys. After a conflict, it
   * makes the owners release the keys and retries.
   */
  async write(operations: readonly RequestOp[], origin: Origin): Promise<TxnResponse> {
    const call = trackCancellation(origin);
    const scope = this.#writeScope(changedKeys(operations));
    const block = this.#dependencies.keys.blockAcquisition(scope.unownedIntervals);
    try {
      for (let attempt = 0; attempt < MAX_ATTEMPTS && !call.isCancelled; attempt++) {
        const response = await this.#tryWrite(operations, scope, origin);
        if (response.succeeded) return response;
        await this.#resolveConflicts(response, scope, origin);
      }
    } finally {
      block.finish();
    }
    if (call.isCancelled) throw new RpcError(Code.CANCELED, "the call was canceled while acquiring the keys");
    throw new RpcError(Code.UNAVAILABLE, "other proxies keep reacquiring the keys: retry the request");
  }

  #writeScope(changed: readonly ChangedKeys[]): WriteScope {
    const { layout } = this.#dependencies;
    const unownedIntervals = changed
      .filter((keys) => !canStayOwned(keys))
      .map(({ key, rangeEnd }) => ({ key, rangeEnd }));
    const spans = unownedIntervals.map(spanOf);
    const singleKeys = new Map(changed.filter(canStayOwned).map(({ key }) => [byteString(key), key]));
    // One branch of a transaction may allow a key to stay owned while another does not.
    const retainedKeys = [...singleKeys].flatMap(([id, key]) =>
      spans.some((span) => spanContains(span, id)) ? [] : [key],
    );
    const intervals = [...retainedKeys.map((key) => ({ key, rangeEnd: NO_END })), ...unownedIntervals];
    return {
      retainedKeys,
      unownedIntervals,
      leasingIntervals: intervals.flatMap((keys) => layout.affectedLeasingKeys(keys)),
    };
  }

  /**
   * Attempts the write. It succeeds if this proxy still owns the keys that it has recorded as owned, and the other keys
   * have no owner.
   */
  async #tryWrite(operations: readonly RequestOp[], scope: WriteScope, origin: Origin): Promise<TxnResponse> {
    const { kv, owner } = this.#dependencies;
    const writes = await this.#beginWrites(scope.retainedKeys);
    try {
      const response = await kv.txn(
        guardedTxn(this.#guards(scope, writes), operations, scope.leasingIntervals),
        origin,
      );
      const changes = response.succeeded
        ? keyChanges(operations, response.responses, response.header?.revision ?? 0n)
        : [];
      for (const { key, end } of writes) end(changes.filter((change) => equalBytes(change.key, key)));
      return response;
    } catch (error) {
      // The write may or may not have been applied, so the state of these keys is unknown. Release them.
      for (const { key, owned, end } of writes) {
        void owner.release(key, owned.revision);
        end([]);
      }
      throw error;
    }
  }

  async #beginWrites(retainedKeys: readonly Uint8Array[]): Promise<readonly OwnedKeyWrite[]> {
    const { keys } = this.#dependencies;
    for (const key of retainedKeys) await keys.owned(key)?.backpressure;
    return retainedKeys.flatMap((key) => {
      const owned = keys.owned(key);
      return owned ? [{ key, owned, end: owned.beginWrite().end }] : [];
    });
  }

  #guards({ leasingIntervals }: WriteScope, writes: readonly OwnedKeyWrite[]): readonly Compare[] {
    const { layout } = this.#dependencies;
    const revisions = new Map(writes.map(({ key, owned }) => [byteString(layout.leasingKey(key)), owned.revision]));
    return leasingIntervals.map((keys) => {
      const revision = keys.rangeEnd.length === 0 ? revisions.get(byteString(keys.key)) : undefined;
      return revision === undefined ? compareNoLease(keys) : compareCreateRevision(keys.key, revision);
    });
  }

  /**
   * Updates this proxy's ownership from the response of a failed attempt, and makes other proxies release their keys.
   */
  async #resolveConflicts({ header, responses }: TxnResponse, scope: WriteScope, origin: Origin): Promise<void> {
    const { keys, layout } = this.#dependencies;
    const leasingKeysByInterval = responses.map(({ response }) =>
      response.case === "responseRange" ? response.value.kvs.filter(({ lease }) => lease !== 0n) : [],
    );
    const createRevisions = new Map(
      leasingKeysByInterval.flat().map((leasingKey) => [byteString(leasingKey.key), leasingKey.createRevision]),
    );
    const revision = header?.revision ?? 0n;
    for (const key of scope.retainedKeys) {
      const createRevision = createRevisions.get(byteString(layout.leasingKey(key)));
      keys.endOwnership(key, createRevision === undefined ? revision : createRevision - 1n);
    }
    const otherProxiesKeys = leasingKeysByInterval.map((leasingKeys) =>
      leasingKeys.filter(({ lease }) => lease !== this.#dependencies.leaseId()),
    );
    await this.#releaseOwnConflicts(leasingKeysByInterval.flat(), scope);
    const revocations = otherProxiesKeys.map(async (leasingKeys, index) => {
      const interval = scope.leasingIntervals[index];
      if (!interval || leasingKeys.length === 0) return;
      await revokeOwnership({ interval, leasingKeys, revision }, this.#dependencies, origin);
    });
    await Promise.all(revocations);
  }

  /**
   * Releases this proxy's own leasing keys that block the write, including those from acquisitions whose response was
   * lost. Waits for acquisitions that are still in flight.
   */
  async #releaseOwnConflicts(leasingKeys: readonly KeyValue[], { retainedKeys }: WriteScope): Promise<void> {
    const { keys, layout, leaseId, owner } = this.#dependencies;
    const ownLeasingKeys = leasingKeys.filter(({ lease }) => lease === leaseId());
    const release = async ({ key: leasingKey, createRevision }: KeyValue): Promise<void> => {
      const key = layout.keyOf(leasingKey);
      if (!key) return;
      const isRetained =
        keys.owned(key)?.revision === createRevision &&
        retainedKeys.some((retainedKey) => equalBytes(retainedKey, key));
      if (!isRetained) await (keys.pendingAcquisition(key) ?? owner.release(key, createRevision));
    };
    for (let index = 0; index < ownLeasingKeys.length; index += MAX_CONCURRENT_RELEASES) {
      await Promise.all(ownLeasingKeys.slice(index, index + MAX_CONCURRENT_RELEASES).map(release));
    }
  }
}

function canStayOwned({ rangeEnd, put }: ChangedKeys): boolean {
  return rangeEnd.length === 0 && (put?.lease ?? 0n) === 0n;
}

function trackCancellation(origin: Origin): { isCancelled: boolean } {
  const call = { isCancelled: false };
  origin.onCancelled(() => {
    call.isCancelled = true;
  });
  return call;
}
