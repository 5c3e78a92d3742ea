import { RpcError } from "#/server/lib/rpc/status.ts";

/** Fields that differ between clusters or are random. */
const OMITTED_FIELDS = new Set(["clusterId", "memberId", "raftTerm", "$typeName"]);

/**
 * Converts a value so that it can be compared between servers. Bytes and bigints become strings, and cluster-specific
 * fields are omitted.
 */
export function comparable(value: unknown): unknown {
  return JSON.parse(
    JSON.stringify(value, function (this: unknown, key: string, json: unknown) {
      const raw = (this as Readonly<Record<string, unknown>>)[key] ?? json;
      if (OMITTED_FIELDS.has(key)) return undefined;
      if (raw instanceof Uint8Array) return Buffer.from(raw).toString("latin1");
      return typeof raw === "bigint" ? String(raw) : raw;
    }) ?? "null",
  ) as unknown;
}

/**
 * Returns a call's comparable response, or its error message. The status code is omitted, because etcd's proxy loses it
 * for most errors while Kvorum's forwards it.
 */
export async function comparableResult(call: Promise<unknown>): Promise<unknown> {
  try {
    return comparable(await call);
  } catch (error) {
    if (!(error instanceof RpcError)) throw error;
    return `refused: ${error.message}`;
  }
}
