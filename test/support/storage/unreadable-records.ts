import { damageOfRow } from "#/server/storage/backend/damaged-rows.ts";
import { decodeRevision } from "#/server/storage/backend/revision.ts";
import { KEY_PREFIX } from "#/server/storage/backend/buckets.ts";
import { storeMethods } from "#/server/storage/backend/store-methods.ts";
import type { Store } from "#/server/storage/backend/store.ts";
import type { Revision } from "#/server/lib/base/ids.ts";
import { Pins } from "#/server/lib/base/pins.ts";
import type { Replica } from "#/server/member/data-dir/replica.ts";
import { DamageError } from "#/server/lib/ports/damage-error.ts";
import type { PeerCalls } from "#/server/lib/ports/network.ts";
import { RecordSource } from "#/server/member/tasks/store/record-source.ts";
import { pointersOfScan } from "./memory-store.ts";

/** Returns a view of a store in which every lookup and every batch of a scan fails if it has one of these revisions. */
export function withUnreadableRecords(store: Store, revisions: readonly Revision[], expectedCrc?: number): Store {
  const check = (keys: readonly Uint8Array[]): void => {
    const met = keys.find((key) => key[0] === KEY_PREFIX && revisions.includes(decodeRevision(key, 1)?.main ?? 0));
    if (met) throw new DamageError("read", damageOfRow({ file: "000001.val", reason: "corrupt" }, met), expectedCrc);
  };
  const view: Store = {
    ...storeMethods(store),
    pointers: (range) => pointersOfScan(view.scan(range)),
    async getMany(keys) {
      check(keys);
      return store.getMany(keys);
    },
    scan(range) {
      const scan = store.scan(range);
      return {
        async next(byteLimit) {
          const rows = await scan.next(byteLimit);
          check(rows.map(([key]) => key));
          return rows;
        },
        rewind: (from) => scan.rewind(from),
        close: () => scan.close(),
      };
    },
  };
  return view;
}

/** Returns the record source of member 1. Its connected peers have the IDs from 2 on, and respond with these functions. */
export function recordSource(replica: Replica, ...peers: readonly PeerCalls["record"][]): RecordSource {
  const progress = { match: 0, activeSinceMs: 0, isSeenSincePause: true };
  const members = new Map([1n, ...peers.map((_, index) => BigInt(index + 2))].map((id) => [id, progress]));
  const membership = { member: (id: bigint) => ({ peerUrls: [String(id)] }) };
  return new RecordSource({
    selfId: 1n,
    replica: { ...replica, machine: { mvcc: replica.machine.mvcc, membership } as never },
    pins: new Pins(),
    calls: { record: (urls, ...rest) => (peers[Number(urls[0]) - 2] as PeerCalls["record"])(urls, ...rest) },
    clusterProgress: () => Promise.resolve({ members }),
  });
}
