import { readFileSync } from "node:fs";
import { decodeUtf8 } from "../../lib/base/utf8-text.ts";
import { Client } from "../../client/client.ts";
import type { CallOptions } from "../../client/calls.ts";
import type { ClientTls } from "../../client/client-tls.ts";
import type { V3DiscoveryConfig, V3DiscoveryTls } from "../config/cluster/discovery.ts";
import { trustSystemCAs } from "../../security/x509/system-cas.ts";
import type { Registry } from "./join-registry.ts";
import type { RegisteredMember } from "./discovery-registry.ts";

/** A client for the etcd cluster at --discovery-endpoints, where members register for v3 discovery. */
export class RegistryClient implements Registry {
  readonly #client: Client;
  readonly #options: V3DiscoveryConfig;

  constructor(options: V3DiscoveryConfig) {
    const { endpoints, tls, keepaliveTimeMs: timeMs, keepaliveTimeoutMs: timeoutMs, user } = options;
    const clientTls = chooseTls(endpoints, tls);
    if (clientTls && !clientTls.ca) trustSystemCAs();
    this.#options = options;
    this.#client = new Client({
      endpoints,
      // etcd starts with such a list.
      allowsPlaintext: true,
      keepalive: { timeMs, timeoutMs },
      ...(clientTls && { tls: clientTls }),
      ...(user && { user }),
    });
  }

  async readValue(key: string): Promise<string | undefined> {
    const { kvs } = await this.#client.kv.range({ key: encodeUtf8(key) }, this.#callOptions);
    return kvs[0] && decodeUtf8(kvs[0].value);
  }

  async listMembers(prefix: string): Promise<{ members: readonly RegisteredMember[]; revision: bigint }> {
    const { header, kvs } = await this.#client.kv.range(prefixRange(prefix), this.#callOptions);
    const members = kvs.map(({ key, value, createRevision }) => ({
      key: decodeUtf8(key).trim(),
      peers: decodeUtf8(value).trim(),
      createRevision,
    }));
    return { members, revision: header?.revision ?? 0n };
  }

  async write(key: string, value: string): Promise<void> {
    await this.#client.kv.put({ key: encodeUtf8(key), value: encodeUtf8(value) }, this.#callOptions);
  }

  async waitForChange(prefix: string, fromRevision: bigint): Promise<void> {
    await this.#client.connect();
    const stream = this.#client.watch.watch();
    try {
      const request = {
        case: "createRequest" as const,
        value: { ...prefixRange(prefix), startRevision: fromRevision },
      };
      await stream.send({ requestUnion: request });
      for await (const { events, canceled } of stream) if (events.length > 0 || canceled) return;
    } finally {
      stream.cancel();
    }
  }

  close(): void {
    this.#client.close();
  }

  get #callOptions(): CallOptions {
    return { timeoutMs: this.#options.requestTimeoutMs };
  }
}

/**
 * Chooses the TLS options by the first endpoint, as etcd's client does. An http or unix endpoint never uses TLS. Any
 * other endpoint gets the configured options. Without such options, the result is undefined, and the client uses TLS
 * only if the scheme requires it.
 */
function chooseTls([first = ""]: readonly string[], tls: V3DiscoveryTls | undefined): ClientTls | undefined {
  if (first.startsWith("http://") || first.startsWith("unix://")) return undefined;
  if (tls === undefined) return undefined;
  const { certFile, keyFile, trustedCaFile, isVerified } = tls;
  return {
    isVerified,
    ...(certFile !== undefined && { cert: readFileSync(certFile) }),
    ...(keyFile !== undefined && { key: readFileSync(keyFile) }),
    ...(trustedCaFile !== undefined && { ca: readFileSync(trustedCaFile) }),
  };
}

function prefixRange(prefix: string): { readonly key: Uint8Array; readonly rangeEnd: Uint8Array } {
  const key = encodeUtf8(prefix);
  const rangeEnd = key.slice();
  // The prefix ends with a letter, so incrementing its last byte cannot overflow.
  rangeEnd[rangeEnd.length - 1] = (rangeEnd.at(-1) ?? 0) + 1;
  return { key, rangeEnd };
}

function encodeUtf8(value: string): Uint8Array {
  return new TextEncoder().encode(value);
}
