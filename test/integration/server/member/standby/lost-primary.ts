import { readdirSync } from "node:fs";
import { join } from "node:path";
import { dataFolder } from "#/server/member/data-dir/data-folder.ts";
import { newestStoreFolder } from "#/server/member/data-dir/store/store-folders.ts";
import { nodeDisk } from "#/server/storage/disk/node-disk.ts";
import { Auth, KV, Lease } from "#/server/lib/proto/gen/rpc_pb.js";
import { bytes } from "#/test/support/clients/etcd-client.ts";
import type { Pod } from "#/test/support/operator/pod.ts";
import { localKeys, Site } from "./sites.ts";
import { rewriteTables } from "#/test/support/storage/rewrite-tables.ts";

export const LEASE = 77n;
/** With this many values of 128 KiB, a store has closed value files. */
const LARGE_VALUES = 80;

/** Starts a primary with one member and a standby with x-2, and kills both right after the last write. `folder` holds the volume of x-2. */
export async function lostPrimary(
  program?: string,
  folder?: string,
  beforeKill?: (primary: Pod, standby: Pod) => Promise<void>,
) {
  const [east, west] = [new Site("east", [], program), new Site("west", [], program, folder)];
  const primary = await east.bootstrap("east-0");
  const standby = await west.joinAsStandby("x-2", east);
  const { client } = primary.server;
  for (let i = 0; i < LARGE_VALUES; i++) await client.put(`large/${String(i)}`, String(i).padEnd(128 * 1024, "v"));
  await client.call(Lease.method.leaseGrant, { ID: LEASE, TTL: 3600n });
  await client.call(KV.method.put, { key: bytes("leased"), value: bytes("v"), lease: LEASE });
  await client.call(Auth.method.userAdd, { name: "shop", options: { noPassword: true } });
  await standby.server.stop();
  // The rows move into one table. With four new ones, LevelDB would rewrite them all during a promotion.
  await rewriteTables(await newestStoreFolder(nodeDisk, dataFolder(standby.server.dataDir, undefined)));
  await (await standby.start()).reaches("Running");
  await client.call(KV.method.deleteRange, { key: bytes("large/3") });
  await client.put("large/4", "replaced");
  const revision = Number((await client.put("last", "write")).header?.revision);
  await standby.server.client.range({ key: bytes("last") });
  const [keys, identity] = [await localKeys(standby), await standby.identity()];
  await beforeKill?.(primary, standby);
  await Promise.all([standby.server.kill(), primary.server.kill()]);
  return { west, standby, keys, identity, revision };
}

export function memberFolder({ server }: Pod, ...parents: readonly string[]): string {
  return join(server.dataDir, ...parents, "member");
}

export function volumeEntries({ server }: Pod): readonly string[] {
  return readdirSync(server.dataDir).toSorted();
}
