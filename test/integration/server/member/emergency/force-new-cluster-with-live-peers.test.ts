import { expect, test } from "vitest";
import { startAll, type ClusterMember } from "#/test/support/members/cluster.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import { startCluster } from "#/test/support/members/start-members.ts";

const DISPUTED_REMOVAL_LOG = "a peer reports this member as removed, but the majority does not";

test("--force-new-cluster is refused on a former leader whose log is longer than a running member's, but from an older term", async () => {
  const cluster = await startCluster({ binary: serverBinary("source"), size: 3 });
  const formerLeader = await cluster.leader();
  const [survivor, lost] = cluster.members.filter((member) => member !== formerLeader) as [
    ClusterMember,
    ClusterMember,
  ];
  await Promise.all([survivor.kill(), lost.kill()]);
  await Promise.allSettled(Array.from({ length: 50 }, () => formerLeader.client.put("never committed", "", 500)));
  await formerLeader.kill();
  for (const member of [survivor, lost]) member.start();
  await survivor.ready();
  await expect.poll(() => survivor.client.put("acknowledged", "")).toBeDefined();
  await lost.kill();
  formerLeader.start("--force-new-cluster");
  await expect(formerLeader.ready()).rejects.toThrow("use the flag on that member instead");
});

test("--force-new-cluster is refused while a majority runs; if it is forced while the majority is unreachable, that majority survives a member's restart and a full outage", async () => {
  const cluster = await startCluster({ binary: serverBinary("source"), size: 3 });
  const [forced, second, third] = cluster.members as [ClusterMember, ClusterMember, ClusterMember];
  await forced.kill();
  await expect.poll(() => second.client.put("a", "", 10_000)).toBeDefined();
  forced.start("--force-new-cluster");
  await forced.ended();
  expect(forced.exit).toBe(1);
  expect(forced.lastLog(1)).toContain("the cluster still works");
  // The forced member cannot detect a majority that does not respond.
  for (const member of [second, third]) member.signal("SIGSTOP");
  forced.start("--force-new-cluster");
  await forced.ready();
  for (const member of [second, third]) member.signal("SIGCONT");
  await Promise.all([second, third].map((member) => member.logged(DISPUTED_REMOVAL_LOG, 20_000)));
  await second.kill();
  // Wait longer than the grace period that a member without a leader allows before it exits as removed.
  await new Promise((resolve) => setTimeout(resolve, 6000));
  expect(third.isRunning).toBe(true);
  second.start();
  await second.ready();
  await second.client.put("b", "", 10_000);

  for (const member of cluster.members) await member.kill();
  forced.start();
  await forced.ready();
  await startAll([second, third]);
  await second.client.put("c", "", 10_000);
});
