import { create } from "@bufbuild/protobuf";
import { messageOf } from "../../../lib/base/message-of.ts";
import { byteString, type ByteString } from "../../../lib/base/byte-string.ts";
import { decodeUtf8 } from "../../../lib/base/utf8-text.ts";
import { prefixEnd } from "../../../client/prefix-end.ts";
import { renewalPeriodMs } from "../../../client/renewal-period.ts";
import type { Logger } from "../../../lib/ports/logger.ts";
import { Event_EventType as EventType } from "../../../lib/proto/gen/kv_pb.js";
import { RangeRequestSchema, TxnRequestSchema, type WatchResponse } from "../../../lib/proto/gen/rpc_pb.js";
import { pause } from "../../../lib/timers/pause.ts";
import type { KeyInterval } from "../keys/key-namespace.ts";
import type { SessionLeases } from "../upstream/session-leases.ts";
import { NO_ORIGIN } from "../upstream/upstream.ts";
import type { UpstreamKv } from "../upstream/upstream-kv.ts";
import { watchFrom } from "../watch/watch-from.ts";
import type { OpenWatch } from "../watch/watch-ranges.ts";

/** The delay before retrying the registration or the watch on the group. */
const RETRY_PAUSE_MS = 1000;

/** A proxy that clients can reach. */
export interface RegisteredProxy {
  readonly name: string;
  readonly address: string;
}

/** The dependencies of a registry, and the proxy to register. */
export interface ProxyRegistryOptions {
  readonly leases: SessionLeases;
  readonly kv: UpstreamKv;
  readonly openWatch: OpenWatch;
  readonly logger: Logger;
  /** Proxies with the same prefix form one group. */
  readonly prefix: string;
  readonly ttlSeconds: number;
  readonly self: RegisteredProxy;
}

/**
 * Tracks the proxies of a group, which are stored in the cluster in the format of etcd's naming package. Each proxy
 * attaches its own key to a lease and watches the keys of the others. The registry runs until the process exits.
 */
export class ProxyRegistry {
  readonly #options: ProxyRegistryOptions;
  readonly #proxies = new Map<ByteString, RegisteredProxy>();

  constructor(options: ProxyRegistryOptions) {
    this.#options = options;
    void this.#stayRegistered();
    void this.#watchGroup();
  }

  /** The proxies that are currently known to be registered. */
  get proxies(): readonly RegisteredProxy[] {
    return [...this.#proxies.values()];
  }

  async #stayRegistered(): Promise<void> {
    const { logger, self, ttlSeconds } = this.#options;
    for (;;) {
      try {
        const leaseId = await this.#register();
        logger.info("registered session with lease", { addr: self.address, "lease-ttl": ttlSeconds });
        await this.#keepAlive(leaseId);
        logger.warn("session expired; possible network partition or server restart");
        logger.warn("creating a new session to rejoin");
      } catch (error) {
        logger.warn("failed to create a session", { error: messageOf(error) });
      }
      await pause(RETRY_PAUSE_MS);
    }
  }

  async #register(): Promise<bigint> {
    const { leases, kv, prefix, ttlSeconds, self } = this.#options;
    const { leaseId: lease } = await leases.grant(ttlSeconds);
    const put = { key: utf8(`${prefix}/${self.address}`), value: utf8(encodeRecord(self)), lease };
    await kv.txn(create(TxnRequestSchema, { success: [{ request: { case: "requestPut", value: put } }] }), NO_ORIGIN);
    return lease;
  }

  /** Renews the lease until it expires or is revoked. */
  async #keepAlive(leaseId: bigint): Promise<void> {
    const { leases, ttlSeconds } = this.#options;
    do await pause(renewalPeriodMs(ttlSeconds));
    while ((await leases.renew(leaseId)) > 0);
  }

  async #watchGroup(): Promise<void> {
    const { kv, logger, prefix } = this.#options;
    const key = utf8(`${prefix}/`);
    const rangeEnd = prefixEnd(key);
    for (;;) {
      try {
        const { header, kvs } = await kv.range(
          create(RangeRequestSchema, { key, rangeEnd, serializable: true }),
          NO_ORIGIN,
        );
        this.#proxies.clear();
        for (const record of kvs) this.#storeRecord(record.key, record.value);
        await this.#watch({ key, rangeEnd }, (header?.revision ?? 0n) + 1n);
        logger.warn("watch closed", { target: prefix });
      } catch (error) {
        logger.warn("failed to establish endpoint watch", { prefix, error: messageOf(error) });
      }
      await pause(RETRY_PAUSE_MS);
    }
  }

  /** Applies changes to the group until the cluster cancels the watch. */
  #watch(keys: KeyInterval, from: bigint): Promise<void> {
    return new Promise((resolve) => {
      const watch = watchFrom(this.#options.openWatch, keys, { from, token: undefined }, (response) => {
        this.#apply(response);
        if (!response.canceled) return;
        watch.close();
        resolve();
      });
    });
  }

  #apply({ events }: WatchResponse): void {
    for (const { type, kv } of events) {
      if (!kv) continue;
      if (type === EventType.DELETE) this.#proxies.delete(byteString(kv.key));
      else this.#storeRecord(kv.key, kv.value);
    }
  }

  #storeRecord(key: Uint8Array, value: Uint8Array): void {
    const proxy = parseRecord(decodeUtf8(value));
    if (proxy) this.#proxies.set(byteString(key), proxy);
    else this.#options.logger.warn("unmarshal endpoint update failed", { key: decodeUtf8(key) });
  }
}

/** Encodes a proxy as etcd's naming record. The name is stored as a JSON string within the JSON. */
function encodeRecord({ name, address }: RegisteredProxy): string {
  return JSON.stringify({ Op: 0, Addr: address, Metadata: JSON.stringify({ name }) });
}

/** Parses a naming record. Returns undefined if the text is not one. */
function parseRecord(text: string): RegisteredProxy | undefined {
  try {
    const { Addr: address, Metadata: metadata } = JSON.parse(text) as { Addr?: unknown; Metadata?: unknown };
    if (typeof address !== "string") return undefined;
    const { name } = typeof metadata === "string" ? (JSON.parse(metadata) as { name?: unknown }) : {};
    return { name: typeof name === "string" ? name : "", address };
  } catch (error) {
    if (error instanceof SyntaxError) return undefined;
    throw error;
  }
}

function utf8(text: string): Uint8Array {
  return new TextEncoder().encode(text);
}
