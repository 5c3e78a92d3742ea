import { byteString } from "../../base/byte-string.ts";
import { equalBytes } from "../../base/bytes.ts";
import type { KeyValue } from "../../proto/gen/kv_pb.js";
import type { Compare, RequestOp, TxnResponse } from "../../proto/gen/rpc_pb.js";
import { Code, RpcError } from "../../rpc/status.ts";
import { changedKeys, keyChanges, type ChangedKeys, type KeyChange } from "../keys/changed-keys.ts";
import { revokeOwnership } from "./revoke-ownership.ts";
import { NO_END, type KeyInterval } from "../keys/key-namespace.ts";
import type { KeyOwner, KeyOwnerDependencies } from "./key-owner.ts";
import { spanHas, spanOf } from "../keys/key-span.ts";
import { createdAt, guardedTxn, haveNoLease } from "./leasing-txns.ts";
import type { OwnedKey } from "./owned-key.ts";
import type { Origin } from "../upstream/upstream.ts";
import type { OpenWatch } from "../watch/watch-ranges.ts";

/** How often the owners of keys are asked for them before a change is given up: others take them again each time. */
const MAX_ROUNDS = 100;
/** Own keys that are given up at once for one change. */
const MAX_CONCURRENT_RELEASES = 32;

/** What changes of keys work with. */
export interface LeasingWritesDependencies extends KeyOwnerDependencies {
  readonly owner: KeyOwner;
  readonly openWatch: OpenWatch;
}

/** What a change has to have for itself. */
interface WriteScope {
  /** Single keys: whoever owns them here goes on owning them. */
  readonly retainedKeys: readonly Uint8Array[];
  /** Keys that nobody may own, this proxy neither: ranges, and what gets a lease and may end with that unasked. */
  readonly unownedIntervals: readonly KeyInterval[];
  /** The leasing keys of all of them. */
  readonly leasingIntervals: readonly KeyInterval[];
}

/** A change of a key that this proxy owns. */
interface OwnedKeyWrite {
  readonly key: Uint8Array;
  readonly owned: OwnedKey;
  readonly end: (changes: readonly KeyChange[]) => void;
}

/** Changes keys once nobody else owns them: the writer's half of the protocol. */
export class LeasingWrites {
  readonly #dependencies: LeasingWritesDependencies;

  constructor(dependencies: LeasingWritesDependencies) {
    this.#dependencies = dependencies;
  }

  /** Runs the operations, as the success of a transaction. */
  async change(operations: readonly RequestOp[], origin: Origin): Promise<TxnResponse> {
    const call = trackCancellation(origin);
    const scope = this.#writeScope(changedKeys(operations));
    const block = this.#dependencies.keys.blockAcquisition(scope.unownedIntervals);
    try {
      for (let round = 0; round < MAX_ROUNDS && !call.isCancelled; round++) {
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
      .filter((keys) => !staysOwned(keys))
      .map(({ key, rangeEnd }) => ({ key, rangeEnd }));
    const spans = unownedIntervals.map(spanOf);
    const single = new Map(changed.filter(staysOwned).map(({ key }) => [byteString(key), key]));
    // What one branch of a transaction lets be owned, another one may not.
    const retainedKeys = [...single].flatMap(([id, key]) => (spans.some((span) => spanHas(span, id)) ? [] : [key]));
    const intervals = [...retainedKeys.map((key) => ({ key, rangeEnd: NO_END })), ...unownedIntervals];
    return {
      retainedKeys,
      unownedIntervals,
      leasingIntervals: intervals.flatMap((keys) => layout.affectedLeasingKeys(keys)),
    };
  }

  /** Succeeds if all is as it is believed to be here: own keys are still owned, and the others by nobody. */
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
      // Nobody knows whether it has happened: neither what the keys are.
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
      return revision === undefined ? haveNoLease(keys) : createdAt(keys.key, revision);
    });
  }

  /** Makes the keys of others free, and believes of the own ones what the answer says. */
  async #resolveConflicts({ header, responses }: TxnResponse, scope: WriteScope, origin: Origin): Promise<void> {
    const { keys, layout } = this.#dependencies;
    const seen = responses.map(({ response }) =>
      response.case === "responseRange" ? response.value.kvs.filter(({ lease }) => lease !== 0n) : [],
    );
    const createRevisions = new Map(seen.flat().map((found) => [byteString(found.key), found.createRevision]));
    const revision = header?.revision ?? 0n;
    for (const key of scope.retainedKeys) {
      const createRevision = createRevisions.get(byteString(layout.leasingKey(key)));
      keys.endOwnership(key, createRevision === undefined ? revision : createRevision - 1n);
    }
    const foreign = seen.map((found) => found.filter(({ lease }) => lease !== this.#dependencies.leaseId()));
    await this.#releaseOwnConflicts(seen.flat(), scope);
    const revocations = foreign.map(async (leasingKeys, index) => {
      const interval = scope.leasingIntervals[index];
      if (!interval || leasingKeys.length === 0) return;
      await revokeOwnership({ interval, leasingKeys, revision }, this.#dependencies, origin);
    });
    await Promise.all(revocations);
  }

  /** Own leasing keys that are in the way: also of acquisitions on their way, and of those whose answer was lost. */
  async #releaseOwnConflicts(found: readonly KeyValue[], { retainedKeys }: WriteScope): Promise<void> {
    const { keys, layout, leaseId, owner } = this.#dependencies;
    const own = found.filter(({ lease }) => lease === leaseId());
    const release = async ({ key: leasingKey, createRevision }: KeyValue): Promise<void> => {
      const key = layout.keyOf(leasingKey);
      if (!key) return;
      const isRetained =
        keys.owned(key)?.revision === createRevision &&
        retainedKeys.some((retainedKey) => equalBytes(retainedKey, key));
      if (!isRetained) await (keys.pendingAcquisition(key) ?? owner.release(key, createRevision));
    };
    for (let index = 0; index < own.length; index += MAX_CONCURRENT_RELEASES) {
      await Promise.all(own.slice(index, index + MAX_CONCURRENT_RELEASES).map(release));
    }
  }
}

function staysOwned({ rangeEnd, put }: ChangedKeys): boolean {
  return rangeEnd.length === 0 && (put?.lease ?? 0n) === 0n;
}

function trackCancellation(origin: Origin): { isCancelled: boolean } {
  const call = { isCancelled: false };
  origin.onCancelled(() => {
    call.isCancelled = true;
  });
  return call;
}
