import { cpSync, rmSync } from "node:fs";
import { expect, test } from "vitest";
import { Maintenance } from "#/server/lib/proto/gen/rpc_pb.js";
import { bytes } from "#/test/support/clients/etcd-client.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";
import type { Pod } from "#/test/support/operator/pod.ts";
import { localKeys, Site } from "./sites.ts";

/** With these flags, 20 writes move the start of the log past a member that is away. */
const COMPACTING = ["--snapshot-count=5", "--snapshot-catchup-entries=1"];

async function restart(pod: Pod): Promise<void> {
  await (await pod.start()).reaches("Running");
}

/** Copies the stopped pod's volume. The returned function starts the pod on that copy. */
async function copyVolume(pod: Pod): Promise<() => Promise<void>> {
  const [{ server }, copy] = [pod, tempFolder()];
  await server.kill();
  cpSync(server.dataDir, copy, { recursive: true });
  await restart(pod);
  return async () => {
    await server.kill();
    rmSync(server.dataDir, { recursive: true });
    cpSync(copy, server.dataDir, { recursive: true });
    await pod.start();
  };
}

async function write({ server }: Pod, prefix: string, count: number): Promise<void> {
  for (let i = 0; i < count; i++) await server.client.put(`${prefix}${String(i)}`, "value", 10_000);
}

const isDiverged = async (pod: Pod) => (await pod.identity()).diverged;
const readLinearizably = ({ server }: Pod) => server.client.range({ key: bytes("a0") }, 3000);

test.each([
  ["before the standby joined", true],
  ["after the standby joined", false],
])("a standby keeps nine writes from a primary on a copy from %s, and is promoted", async (_, isCopyOlder) => {
  const [east, west] = [new Site("east", COMPACTING), new Site("west")];
  const primary = await east.bootstrap("east-0");
  const olderCopy = isCopyOlder ? await copyVolume(primary) : undefined;
  const standby = await west.joinAsStandby("x-0", east);
  const restore = olderCopy ?? (await copyVolume(primary));
  await write(primary, "a", 9);
  await expect.poll(() => localKeys(standby)).toHaveLength(9);
  const keys = await localKeys(standby);
  standby.server.signal("SIGSTOP");
  await restore();
  await primary.reaches("Running");
  await write(primary, "b", 40);
  const { raftTerm } = await primary.server.client.status();
  standby.server.signal("SIGCONT");

  await expect.poll(() => isDiverged(standby), { timeout: 20_000 }).toBe(true);
  await expect(readLinearizably(standby)).rejects.toThrow(/UNAVAILABLE|DEADLINE_EXCEEDED/);
  expect((await standby.probe("/readyz")).status).toBe(503);
  expect(await localKeys(standby)).toEqual(keys);
  await write(primary, "c", 1);
  expect(await primary.server.client.status()).toMatchObject({ raftTerm });
  expect(await isDiverged(primary)).toBeUndefined();

  await Promise.all([primary.server.kill(), standby.server.kill()]);
  expect(await (await standby.start()).identity()).toMatchObject({ phase: "Starting", diverged: true });
  expect(await standby.reaches("Running")).toMatchObject({ diverged: true });
  expect(await localKeys(standby)).toEqual(keys);
  let snapshotBytes = 0;
  for await (const { blob } of standby.server.client.stream(Maintenance.method.snapshot, {}))
    snapshotBytes += blob.length;
  expect(snapshotBytes).toBeGreaterThan(4096);
  await standby.server.kill();

  const site = new Site("west-2");
  const pod = await site.takeVolume(standby).start();
  expect(await pod.identity()).toMatchObject({ phase: "Waiting", diverged: true });
  await site.promote(pod);
  await site.permitRestore(pod);
  expect([await localKeys(pod), await isDiverged(pod)]).toEqual([keys, undefined]);
});

test("a standby ignores its removal by an older copy, follows the true history again, and accepts its removal there", async () => {
  const [east, west] = [new Site("east"), new Site("west")];
  const primary = await east.bootstrap("east-0");
  const standby = await west.joinAsStandby("x-0", east);
  const id = BigInt(`0x${(await standby.identity()).memberId ?? ""}`);
  const restoreOlder = await copyVolume(primary);
  await write(primary, "a", 9);
  await expect.poll(() => localKeys(standby)).toHaveLength(9);
  // The primary begins a term after the copy. If the standby received that term, the copy would be an older one too.
  await standby.server.kill();
  const restoreTrue = await copyVolume(primary);
  await restoreOlder();
  await east.operator.remove(id);
  await restart(standby);
  expect(await standby.identity()).toMatchObject({ phase: "Running", diverged: true });

  await standby.server.kill();
  await restoreTrue();
  await primary.reaches("Running");
  await write(primary, "b", 1);
  await restart(standby);
  await readLinearizably(standby);
  expect([(await localKeys(standby)).length, await isDiverged(standby)]).toEqual([10, undefined]);

  await standby.server.kill();
  await east.operator.remove(id);
  expect(await (await standby.start()).reaches("Waiting")).not.toHaveProperty("diverged");
});
