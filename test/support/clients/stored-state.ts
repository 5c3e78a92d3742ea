import { createHash } from "node:crypto";
import { Auth, Lease } from "#/server/lib/proto/gen/rpc_pb.js";
import type { EtcdClient } from "./etcd-client.ts";

/** What a member has stored, in a form that is equal for etcd and Kvorum. */
export interface StoredState {
  readonly memberId: bigint | undefined;
  readonly clusterId: bigint | undefined;
  readonly revision: bigint | undefined;
  /** One line for each key, with its revisions, its lease and a hash of its value. */
  readonly keys: readonly string[];
  readonly leases: readonly string[];
  readonly users: readonly string[];
  readonly members: readonly string[];
}

/** A small member refuses to send all of its data in one response. */
const PAGE_KEYS = 10_000n;

/** Reads a member's state. The first read is linearizable, so that the member has applied its whole log. */
export async function storedState(client: EtcdClient): Promise<StoredState> {
  const all = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0), limit: PAGE_KEYS };
  let page = await client.range(all, 60_000);
  const { header, kvs } = page;
  while (page.more) {
    const key = Buffer.concat([kvs.at(-1)!.key, Uint8Array.of(0)]);
    page = await client.range({ ...all, key, revision: header!.revision }, 60_000);
    kvs.push(...page.kvs);
  }
  const keys = kvs.map(({ key, value, createRevision, modRevision, version, lease }) =>
    [
      Buffer.from(key),
      createRevision,
      modRevision,
      version,
      lease,
      createHash("sha1").update(value).digest("hex"),
    ].join(" "),
  );
  const leases = [];
  for (const { ID } of (await client.call(Lease.method.leaseLeases, {})).leases)
    leases.push(`${ID} ${(await client.call(Lease.method.leaseTimeToLive, { ID })).grantedTTL}`);
  const users = [];
  for (const name of (await client.call(Auth.method.userList, {})).users)
    users.push([name, ...(await client.call(Auth.method.userGet, { name })).roles].join(" "));
  const members = (await client.members()).members.map(({ ID, peerURLs, isLearner }) =>
    [ID, peerURLs, isLearner].join(" "),
  );
  return {
    memberId: header?.memberId,
    clusterId: header?.clusterId,
    revision: header?.revision,
    keys,
    leases: leases.toSorted(),
    users,
    members: members.toSorted(),
  };
}
