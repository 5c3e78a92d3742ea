import type { Client } from "#/server/client/client.ts";
import { RpcError } from "#/server/lib/rpc/status.ts";
import type { RecordedCall } from "./random-operations.ts";

/** A cluster's response, normalized so that it can be compared with another cluster's. */
export interface ComparableResponse {
  readonly revision: number | undefined;
  readonly text: string;
}

/**
 * Makes a call and normalizes its response. It keeps only the revision of the header, because IDs and terms differ
 * between clusters.
 */
export async function comparableResponse(call: RecordedCall, client: Client): Promise<ComparableResponse> {
  try {
    const response = await call.make(client);
    const header = (response as { readonly header?: { readonly revision: bigint } }).header;
    return {
      revision: header && Number(header.revision),
      text: JSON.stringify({ ...(response as object), header: header?.revision }, comparableReplacer),
    };
  } catch (error) {
    if (!(error instanceof RpcError)) throw error;
    return { revision: undefined, text: `error ${error.code}: ${error.message}` };
  }
}

function comparableReplacer(this: unknown, key: string, json: unknown): unknown {
  // Read the original value, because `toJSON` has already converted a Buffer to a list of numbers.
  const value = (this as Readonly<Record<string, unknown>>)[key] ?? json;
  if (key === "$typeName" || (key === "header" && typeof value === "object")) return undefined;
  if (typeof value === "bigint") return `${value}n`;
  return value instanceof Uint8Array ? Buffer.from(value).toString("latin1") : value;
}

/**
 * Returns a cluster's contents: its keys with their records, its leases with their keys, its revision and its HashKV.
 */
export async function contentsOf(client: Client): Promise<unknown> {
  const all = await client.kv.range({ key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) });
  const { leases } = await client.lease.leaseLeases({});
  const leaseDetails = await Promise.all(
    leases.map(async ({ ID }) => {
      const { grantedTTL, keys } = await client.lease.leaseTimeToLive({ ID, keys: true });
      return [ID, grantedTTL, keys.map((key) => Buffer.from(key).toString()).toSorted()];
    }),
  );
  const { hash, compactRevision, hashRevision } = await client.maintenance.hashKV({});
  return {
    revision: all.header?.revision,
    keys: all.kvs.map((kv) => JSON.stringify(kv, comparableReplacer)),
    leases: leaseDetails.toSorted((a, b) => Number((a[0] as bigint) - (b[0] as bigint))),
    hash,
    compactRevision,
    hashRevision,
  };
}
