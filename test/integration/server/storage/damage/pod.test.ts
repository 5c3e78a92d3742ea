import { mkdtempSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test, type TestContext } from "vitest";
import type { IdentityResponse } from "#/server/process/operator-endpoints/phase.ts";
import { Compare_CompareTarget as CompareTarget, KV } from "#/server/lib/proto/gen/rpc_pb.js";
import { kvorumTool } from "#/test/support/members/kvorum-tool.ts";
import { ManualOperator } from "#/test/support/operator/manual-operator.ts";
import { kvorumCommand, Pod } from "#/test/support/operator/pod.ts";
import { flipBit } from "#/test/support/storage/damaged-files.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";

/** Starts the only member of a cluster, with one record in a value file at revision 2. */
async function podWithData({ onTestFinished }: TestContext): Promise<Pod> {
  const folder = mkdtempSync(join(tmpdir(), "kvorum-damaged-pod-"));
  const operator = new ManualOperator("uid", () => [pod]);
  const command = [...kvorumCommand("kvorum")];
  const pod = await Pod.create(
    { clusterUid: "uid", publicKey: operator.signer.publicKey, folder, command },
    "x-0",
    "a",
  );
  onTestFinished(async () => {
    await pod.server.kill();
    pod.server.client.close();
    rmSync(folder, { recursive: true, force: true });
  });
  await operator.offer(await pod.start(), operator.newPermit(pod));
  await pod.reaches("Running");
  await pod.server.client.put("large", `large value ${"x".repeat(4000)}`);
  await pod.server.client.put("other", "intact");
  await pod.server.stop();
  return pod;
}

async function verify(pod: Pod, request: string): Promise<IdentityResponse> {
  await fetch(`${pod.server.listenPeerUrl}/kvorum/v1/verify`, { method: "POST", body: JSON.stringify({ request }) });
  return waitUntil("the pass has ended", async () => {
    const identity = await pod.identity();
    return identity.verification?.state === "Running" ? undefined : identity;
  });
}

const refusal = (pod: Pod): Promise<IdentityResponse> =>
  waitUntil("the member refuses to start", () => pod.identity().then((id) => id.refusesToStart && id));

test.concurrent(
  "a pod verifies its data on request, reports damage whether it runs or not, and can be salvaged",
  async (context) => {
    const pod = await (await podWithData(context)).start();
    await pod.reaches("Running");
    const clean = await verify(pod, "first");
    expect(clean).toMatchObject({ damage: [], verification: { request: "first", state: "Clean" } });
    expect(clean.verification?.verifiedBytes).toBeGreaterThan(4000);

    const file = flipBit(pod.server.dataDir, ".val", "large value");
    expect((await verify(pod, "first")).verification).toEqual(clean.verification);
    expect(await verify(pod, "second")).toMatchObject({
      phase: "Running",
      damage: [{ file, revision: 2 }],
      verification: { request: "second", state: "Damaged" },
    });
    expect(JSON.stringify(await pod.identity())).not.toContain("large");

    await pod.server.logged("saved the key index");
    await pod.server.kill();
    expect(await (await pod.start()).reaches("Running")).toMatchObject({ damage: [{ file, revision: 2 }] });

    writeFileSync(join(pod.server.dataDir, "member/hold"), "");
    await pod.server.kill();
    const refused = await refusal(await pod.start());
    expect(refused).toMatchObject({ phase: "Starting", volume: "Owned", damage: [{ file, revision: 2 }] });
    expect((await pod.probe("/livez", "health")).status).toBe(200);
    expect((await pod.probe("/metrics")).text).toContain("\nkvorum_damaged_files 1\n");

    const { dataDir } = pod.server;
    const salvaged = join(dataDir, "salvaged");
    const result = kvorumTool(
      "etcdutl",
      "snapshot",
      "restore",
      dataDir,
      "--salvage",
      "--keep-identity",
      `--data-dir=${salvaged}`,
    );
    expect(result.stdout, result.stderr).toBe('dropped "large" at revision 2: its current value cannot be read\n');
    renameSync(join(dataDir, "member"), join(dataDir, "damaged"));
    renameSync(join(salvaged, "member"), join(dataDir, "member"));
    await pod.server.stop();
    expect(pod.server.exit).toBe(0);
    const { memberId, etcdClusterId } = clean;
    expect(await (await pod.start()).reaches("Running")).toMatchObject({ memberId, etcdClusterId, damage: [] });
    const body = JSON.stringify({ key: btoa("other") });
    const response = await fetch(`${pod.server.clientUrl}/v3/kv/range`, { method: "POST", body });
    expect(await response.json()).toMatchObject({ kvs: [{ value: btoa("intact") }] });
  },
);

/** Returns a pod whose member has exited, because an entry compares a value that it had not found damaged. */
async function podThatCannotApply(context: TestContext): Promise<Pod> {
  const pod = await (await podWithData(context)).start();
  await pod.reaches("Running");
  // The next pass begins a minute after this one.
  await verify(pod, "first");
  flipBit(pod.server.dataDir, ".val", "large value");
  const key = Buffer.from("large");
  const compare = [{ key, target: CompareTarget.VALUE, targetUnion: { case: "value", value: key } }] as const;
  const success = [{ request: { case: "requestPut", value: { key } } }] as const;
  await expect(pod.server.client.call(KV.method.txn, { compare, success })).rejects.toThrow("UNAVAILABLE");
  await pod.server.ended();
  return pod;
}

test.concurrent("a pod reports the damage that ended its last process, until the file is repaired", async (context) => {
  const pod = await podThatCannotApply(context);
  const refused = await refusal(await pod.start());
  expect(refused.damage).toMatchObject([{ revision: 2 }]);
  const peerResponse = await fetch(`${pod.server.listenPeerUrl}/members`);
  const probes = [await pod.probe("/health"), await pod.probe("/readyz?verbose", "health")];
  expect(JSON.stringify([refused, await peerResponse.text(), probes])).not.toContain("large");
  await pod.server.logged('"key":"large"');
  flipBit(pod.server.dataDir, ".val", "large valud");
  await waitUntil("the finding is withdrawn", async () => (await pod.identity()).damage?.length === 0);
  await pod.server.kill();
  await (await pod.start()).reaches("Running");
  expect(await verify(pod, "repaired")).toMatchObject({ damage: [], verification: { state: "Clean" } });
});

test.concurrent("a pod starts if the damage that ended its last process has been repaired", async (context) => {
  const pod = await podThatCannotApply(context);
  flipBit(pod.server.dataDir, ".val", "large valud");
  await (await pod.start()).reaches("Running");
  expect(await verify(pod, "repaired")).toMatchObject({ damage: [], verification: { state: "Clean" } });
});

test.concurrent("a newer format is not damage, so the process exits", async (context) => {
  const { server } = await podWithData(context);
  writeFileSync(join(server.dataDir, "member/format"), "99\n");
  server.start();
  await server.ended();
  expect(server.lastLog(1)).toContain("written by a newer release");
  expect(server.lineWith("found damaged data")).toBeUndefined();
});

test.concurrent(
  "a pod whose data is removed reports and confirms damage, so that the operator can replace it",
  async (context) => {
    const pod = await (await podWithData(context)).start();
    await pod.reaches("Running");
    const file = join(pod.server.dataDir, "member");
    rmSync(file, { recursive: true, maxRetries: 5 });
    await pod.server.logged("this member has lost its files");
    expect(await verify(pod, "first")).toMatchObject({
      damage: expect.arrayContaining([expect.objectContaining({ reason: "the directory was removed or replaced" })]),
      verification: { request: "first", state: "Damaged" },
    });
    expect([(await pod.probe("/readyz", "health")).status, (await pod.probe("/livez", "health")).status]).toEqual([
      503, 200,
    ]);
    await pod.server.stop();
    expect(pod.server.exit).toBe(0);
  },
);
