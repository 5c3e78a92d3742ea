import { renameSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { Membership } from "#/server/lib/proto/gen/kvorum_membership_pb.js";
import { KV } from "#/server/lib/proto/gen/rpc_pb.js";
import { bytes } from "#/test/support/clients/etcd-client.ts";
import { kvorumTool } from "#/test/support/members/kvorum-tool.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import { startCluster } from "#/test/support/members/start-members.ts";
import { localKeys } from "./sites.ts";

test("the advice for a standby's only survivor keeps the writes that only its WAL has", async () => {
  const cluster = await startCluster({ binary: serverBinary("kvorum"), size: 1 });
  const primary = cluster.member(0);
  const server = await cluster.add(async (peerUrl) => {
    await primary.client.call(Membership.method.addStandby, { peerUrls: [peerUrl] });
    return [primary];
  });
  await cluster.start();
  for (const key of ["a", "c", "e"]) await primary.client.put(key, "stored");
  await server.client.range({ key: bytes("a") });
  await server.stop();
  await cluster.start();
  for (const key of ["b", "c", "f"]) await primary.client.put(key, "logged");
  await primary.client.call(KV.method.deleteRange, { key: bytes("a") });
  await server.client.range({ key: bytes("a") });
  await server.kill();
  const keys = await localKeys({ server: primary });
  await primary.kill();

  server.start("--force-new-cluster");
  await server.ended();
  const advice = /etcdutl (snapshot restore [^\\"]+)/.exec(server.lineWith("is not a voter") ?? "")?.[1] ?? "";
  const restore = (dataDir: string) => {
    const values = {
      "DATA-DIR": server.dataDir,
      "NEW-TOKEN": "t",
      NEW: dataDir,
      NAME: server.name,
      "PEER-URL": server.peerUrl,
    };
    const fill = (name: string): string => values[name as keyof typeof values];
    return kvorumTool("etcdutl", ...advice.split(" ").map((word) => word.replaceAll(/[A-Z][A-Z-]+/g, fill)));
  };
  const wal = join(server.dataDir, "member/wal");
  renameSync(wal, `${wal}.away`);
  expect(restore(join(server.folder, "without-wal")).stderr).toMatch(/has lost its WAL.*Nothing was restored/);
  renameSync(`${wal}.away`, wal);
  const restored = join(server.folder, "restored");
  expect(restore(restored)).toMatchObject({ status: 0, stderr: expect.not.stringContaining("warn") as string });
  server.start(`--data-dir=${restored}`);
  await server.ready();
  expect(await localKeys({ server })).toEqual(keys);
  expect((await server.client.put("new", "write")).header?.revision).toBeGreaterThan(1_000_000_000n);
});
