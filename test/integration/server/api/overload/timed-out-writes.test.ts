import { afterAll, beforeAll, expect, test } from "vitest";
import { Cluster, type ClusterMember } from "#/test/support/members/cluster.ts";
import { bytes } from "#/test/support/clients/etcd-client.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";

let cluster: Cluster;

beforeAll(async () => {
  cluster = await Cluster.create({ binary: serverBinary("source"), size: 3 });
  await cluster.start();
});

afterAll(() => cluster.destroy());

async function readValue(member: ClusterMember, key: string): Promise<string> {
  const { kvs } = await member.client.range({ key: bytes(key) }, 60_000);
  return new TextDecoder().decode(kvs[0]?.value);
}

/** Retries a put on the given members until one of them succeeds. */
function putWithRetry(members: readonly ClusterMember[], key: string, value: string): Promise<unknown> {
  return waitUntil(`${key} is written`, async () => {
    for (const { client } of members) {
      if (await client.put(key, value, 1000).catch(() => undefined)) return true;
    }
    return undefined;
  });
}

test("a write that timed out on an isolated member does not overwrite a newer value later", async () => {
  const [isolated, ...others] = cluster.members as [ClusterMember, ...ClusterMember[]];
  for (const other of others) other.signal("SIGSTOP");
  // The member may still have a leader during the first put, so that first put may end up in a log or a socket buffer.
  for (let i = 0; i < 4; i++)
    await expect(isolated.client.put("x", `old ${String(i)}`, 1000)).rejects.toThrow("DEADLINE");
  isolated.signal("SIGSTOP");
  for (const other of others) other.signal("SIGCONT");
  await putWithRetry(others, "x", "new");
  isolated.signal("SIGCONT");
  await putWithRetry([isolated], "y", "after");
  expect(await readValue(isolated, "x")).toBe("new");
});

test("a timed-out write that a follower forwarded to a paused leader does not overwrite a newer value when the leader resumes", async () => {
  const leader = await cluster.leader();
  const others = cluster.members.filter((member) => member !== leader);
  leader.signal("SIGSTOP");
  const failed = others.map((follower) =>
    expect(follower.client.put("z", `old by ${follower.name}`, 500)).rejects.toThrow("DEADLINE"),
  );
  await Promise.all(failed);
  await putWithRetry(others, "z", "new");
  leader.signal("SIGCONT");
  await putWithRetry([leader], "y", "after");
  expect(await readValue(leader, "z")).toBe("new");
});
