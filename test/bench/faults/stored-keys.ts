import { prefixEnd } from "#/server/client/prefix-end.ts";
import { bytes } from "#/test/support/clients/etcd-client.ts";
import type { ClusterMember } from "#/test/support/members/cluster.ts";
import type { StoredKey } from "./safety.ts";

/** Reads the keys of a history's puts, by the number of their put. */
export async function storedKeys({ client }: ClusterMember, prefix: string): Promise<ReadonlyMap<number, StoredKey>> {
  const { kvs } = await client.range({ key: bytes(prefix), rangeEnd: prefixEnd(bytes(prefix)) });
  return new Map(
    kvs.map(({ key, modRevision, version }) => [
      Number(Buffer.from(key).toString().slice(prefix.length)),
      { modRevision: Number(modRevision), version: Number(version) },
    ]),
  );
}
