import { FOLLOWS_REDIRECTS, LINGERS } from "../../server/client/calls.ts";
import type { ClientOptions } from "../../server/client/client.ts";
import { hexId } from "../types/hex-id.ts";
import { maintenanceClient } from "./maintenance-client.ts";

const CALL_TIMEOUT_MS = 5000;
/** `mvccpb.Event.EventType.DELETE`. */
const DELETE = 1;
const ALL_KEYS = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) };

/** One change of a key. A deletion has only its key and its revision. */
export interface KeyChange {
  readonly isDeletion: boolean;
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  readonly createRevision: number;
  readonly modRevision: number;
  readonly version: number;
  readonly lease: bigint;
}

/**
 * An item that a watch delivers. A large revision arrives in several fragments, and only the last one has `isComplete`
 * set.
 */
export type FeedItem =
  | { readonly kind: "Changes"; readonly changes: readonly KeyChange[]; readonly isComplete: boolean }
  | { readonly kind: "Compacted" };

/** The operations with which an archiver reads a cluster. An archiver uploads every change to a backup store. */
export interface ChangeFeed {
  /** Returns the current revision, from a linearizable read. */
  revision(): Promise<number>;
  /** Watches all keys. The watch stops when its connection closes or the signal is aborted. */
  watch(startRevision: number, signal: AbortSignal): AsyncIterable<FeedItem>;
  /** Returns the TTL in seconds that a lease was granted with, or 0 if the lease has expired or was revoked. */
  leaseSeconds(id: bigint): Promise<number>;
  authRevision(): Promise<number>;
  close(): void;
}

/**
 * Connects to a cluster and checks its ID in every response, because after an in-place restore a different cluster
 * responds at the same address. The client's `watchChanges` is unsuitable: it does not check the ID, and it buffers a
 * whole revision as objects.
 */
export function changeFeed(options: ClientOptions, clusterId: string): ChangeFeed {
  const client = maintenanceClient(options);
  const callOptions = { timeoutMs: CALL_TIMEOUT_MS };
  const checkClusterId = <T extends { readonly header?: { readonly clusterId: bigint } | undefined }>(
    response: T,
  ): T => {
    const actual = hexId(response.header?.clusterId ?? 0n);
    if (actual !== clusterId) throw new Error(`the members belong to cluster ${actual}, not to ${clusterId}`);
    return response;
  };
  return {
    revision: async () =>
      Number(
        checkClusterId(await client.kv.range({ key: ALL_KEYS.key, countOnly: true }, callOptions)).header?.revision,
      ),
    leaseSeconds: async (ID) =>
      Number(checkClusterId(await client.lease.leaseTimeToLive({ ID }, callOptions)).grantedTTL),
    authRevision: async () => Number(checkClusterId(await client.auth.authStatus({}, callOptions)).authRevision),
    close: () => client.close(),
    async *watch(startRevision, signal) {
      // With these headers, a member without a leader cancels the watch instead of leaving it idle. A damaged member
      // also closes the connection, so that the next watch can reach another one through the Service.
      // A stopping member keeps the watch briefly. If all members stop, no new watch could get their last writes.
      const stream = client.watch.watch({
        metadata: { hasleader: "true", ...FOLLOWS_REDIRECTS, ...LINGERS },
      });
      const cancel = (): void => stream.cancel();
      signal.addEventListener("abort", cancel);
      try {
        const value = { ...ALL_KEYS, startRevision: BigInt(startRevision), fragment: true };
        await stream.send({ requestUnion: { case: "createRequest", value } });
        for await (const response of stream) {
          const { compactRevision, canceled, cancelReason, events, fragment } = checkClusterId(response);
          if (compactRevision !== 0n) return yield { kind: "Compacted" };
          if (canceled) throw new Error(`the member canceled the watch: ${cancelReason}`);
          const changes = events.flatMap(({ type, kv }) => {
            if (!kv) return [];
            const [createRevision, modRevision, version] = [
              Number(kv.createRevision),
              Number(kv.modRevision),
              Number(kv.version),
            ];
            const { key, lease } = kv;
            return [
              {
                isDeletion: type.valueOf() === DELETE,
                key,
                value: kv.value,
                createRevision,
                modRevision,
                version,
                lease,
              },
            ];
          });
          yield { kind: "Changes", changes, isComplete: !fragment };
        }
      } finally {
        signal.removeEventListener("abort", cancel);
        cancel();
      }
    },
  };
}
