import type { DescMethod } from "@bufbuild/protobuf";
import type { Random } from "#/server/lib/base/prng.ts";
import { Auth, Cluster, KV, Lease, Maintenance, Watch } from "#/server/lib/proto/gen/rpc_pb.js";
import { Http1Sender } from "./fuzz-http1.ts";
import { mutate } from "./mutate.ts";
import { sampleJson } from "./sample-message.ts";
import { inParallel, FuzzStats } from "./fuzz-stats.ts";

const CONCURRENCY = 32;
const STREAM_MS = 30;
/**
 * The gateway's methods by path. Methods that let an unauthenticated client change state are left to the other fuzzers.
 */
const PATHS: readonly (readonly [path: string, method: DescMethod])[] = [
  ["kv/range", KV.method.range],
  ["kv/put", KV.method.put],
  ["kv/deleterange", KV.method.deleteRange],
  ["kv/txn", KV.method.txn],
  ["kv/compaction", KV.method.compact],
  ["watch", Watch.method.watch],
  ["lease/revoke", Lease.method.leaseRevoke],
  ["lease/timetolive", Lease.method.leaseTimeToLive],
  ["lease/leases", Lease.method.leaseLeases],
  ["cluster/member/add", Cluster.method.memberAdd],
  ["cluster/member/remove", Cluster.method.memberRemove],
  ["cluster/member/update", Cluster.method.memberUpdate],
  ["cluster/member/list", Cluster.method.memberList],
  ["maintenance/status", Maintenance.method.status],
  ["maintenance/hashkv", Maintenance.method.hashKV],
  ["maintenance/transfer-leadership", Maintenance.method.moveLeader],
  ["maintenance/downgrade", Maintenance.method.downgrade],
  ["auth/enable", Auth.method.authEnable],
  ["auth/disable", Auth.method.authDisable],
  ["auth/user/add", Auth.method.userAdd],
  ["auth/user/delete", Auth.method.userDelete],
  ["auth/role/add", Auth.method.roleAdd],
  ["auth/role/grant", Auth.method.roleGrantPermission],
];
/** Fragments that are inserted at a random position of a request body. */
const FRAGMENTS = [
  "[".repeat(5000),
  '{"a":'.repeat(2000),
  "1e999",
  '"\\ud800"',
  "\\u0000",
  "null",
  "true",
  "-",
  '"__proto__":{"a":1},',
  "9".repeat(400),
];

/** Posts mutated JSON to the gateway. */
export async function fuzzJson(url: string, count: number, random: Random): Promise<FuzzStats> {
  const stats = new FuzzStats();
  const sender = new Http1Sender(url, stats);
  await inParallel(count, CONCURRENCY, async () => {
    const [path, method] = PATHS[random.below(PATHS.length)] ?? [];
    if (path === undefined || !method) return;
    const text = Buffer.from(JSON.stringify(sampleJson(method.input, random, 0)));
    const body = random.below(5) === 0 ? insertFragment(text, random) : mutate(text, random);
    await sender.send(
      { method: "POST", path: `/v3/${path}`, body },
      method.methodKind === "unary" ? undefined : STREAM_MS,
    );
  });
  sender.close();
  return stats;
}

function insertFragment(text: Buffer, random: Random): Buffer {
  const offset = random.below(text.length + 1);
  const fragment = Buffer.from(FRAGMENTS[random.below(FRAGMENTS.length)] ?? "");
  return Buffer.concat([text.subarray(0, offset), fragment, text.subarray(offset)]);
}
