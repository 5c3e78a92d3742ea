import { expect, test } from "vitest";
import { hexId } from "#/server/lib/base/ids.ts";
import { readSmallFile } from "#/server/storage/disk/durable-file.ts";
import { KnownLogs, MAX_REMOVED_LOGS } from "#/server/member/data-dir/safeguards/known-logs.ts";
import { prometheusMetrics } from "#/server/observability/metrics/prometheus-metrics.ts";
import { N1, N2, N3, silentLogger, TestMember, waitUntilConnected } from "#/test/support/network/peer-member.ts";
import { SimulatedDisk } from "#/test/support/storage/simulated-disk.ts";

test("a removed member's series leave the metrics, and its late events do not bring them back", async () => {
  const metrics = prometheusMetrics();
  const seriesOf = async (id: bigint): Promise<readonly string[]> =>
    (await metrics.text()).text
      .split("\n")
      .filter((line) => new RegExp(`(?:To|From|Remote)="${hexId(id)}"`).test(line));
  const member = await TestMember.start(N1, { metrics });
  for (const id of [N2, N3]) {
    const peer = await TestMember.start(id, { peers: [member.address] });
    member.network.addPeer(peer.address);
    await waitUntilConnected(member, peer);
  }
  const endTransfer = member.network.metrics.sendingSnapshot(N2);
  expect(await seriesOf(N2)).toContain(`etcd_network_snapshot_send_inflights_total{To="${hexId(N2)}"} 1`);

  member.handlers.removedIds.add(N2);
  member.network.removePeer(N2);
  endTransfer();
  member.network.metrics.snapshotSent(N2, false, 1);
  await expect.poll(() => seriesOf(N2)).toEqual([]);
  expect(await seriesOf(N3)).toContain(`etcd_network_active_peers{Local="${hexId(N1)}",Remote="${hexId(N3)}"} 1`);
});

test("the file of the peers' logs keeps the initial members, the current ones and those that were removed last", async () => {
  const disk = new SimulatedDisk();
  await disk.makeFolder("/member");
  const logs = await KnownLogs.read(disk, "/member", silentLogger);
  const { network, handlers, url } = await TestMember.start(N1, { logs });
  const [initial, current] = [1000n, 1001n];
  const passing = Array.from({ length: 3 * MAX_REMOVED_LOGS }, (_, i) => 0xa000n + BigInt(i));
  logs.recordLogId(current, "c", false);
  for (const id of [initial, ...passing]) {
    network.addRemote(id, [url]);
    logs.recordLogId(id, "a", id === initial);
    handlers.removedIds.add(id);
    network.removePeer(id);
  }
  const kept = [current, initial, ...passing.slice(-MAX_REMOVED_LOGS)].map(hexId);
  const savedIds = async () => {
    const { applied } = JSON.parse((await readSmallFile(disk, "/member/peers.json")) ?? "{}") as { applied: object };
    return Object.keys(applied);
  };
  await expect.poll(savedIds).toEqual(kept);
});
