import { setTimeout as sleep } from "node:timers/promises";
import { describe, expect, test } from "vitest";
import { goDurationMs } from "#/server/lib/base/go-duration.ts";
import { KV, Lease } from "#/server/lib/proto/gen/rpc_pb.js";
import { bytes } from "#/test/support/clients/etcd-client.ts";
import type { ClusterMember } from "#/test/support/members/cluster.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import { startCluster } from "#/test/support/members/start-members.ts";

const SLOW_APPLY = "apply request took too long";
/** Long enough that none of the faults below causes an election. */
const ELECTION_FLAG = "--election-timeout=5000";

const longerThan = (minMs: number) => expect.toSatisfy((text: string) => (goDurationMs(text) ?? 0) > minMs);

/** Waits for a warning with this message and these fields. It may have no other field. */
async function expectWarning(member: ClusterMember, msg: string, fields: object): Promise<void> {
  const read = () =>
    member.log
      .split("\n")
      .filter((text) => text.includes(`"msg":"${msg}"`) && text.endsWith("}"))
      .map((text) => JSON.parse(text) as object);
  const common = { level: "warn", ts: expect.any(String), caller: expect.any(String), msg };
  await expect.poll(read).toContainEqual({ ...common, ...fields });
}

describe.each(["etcd", "etcd-3.7", "source", "source-3.7"])("%s", (server) => {
  test("logs a sync of the WAL that takes more than a second", async () => {
    // Kvorum syncs with O_DSYNC writes.
    const calls = "fdatasync,pwrite64";
    const strace = ["strace", "-D", "-f", "--seccomp-bpf", "-o", "/dev/null", "-e", `trace=${calls}`];
    const delay = ["-e", `inject=${calls}:delay_exit=1100ms`];
    const segment = "0000000000000000-0000000000000000.wal";
    const cluster = await startCluster({
      binary: serverBinary(server),
      size: 1,
      flags: [ELECTION_FLAG],
      wrapper: ({ folder }) => [...strace, ...delay, "-P", `${folder}/data/member/wal/${segment}`],
    });
    await expectWarning(cluster.member(0), "slow fdatasync", { took: longerThan(1100), "expected-duration": "1s" });
  });

  test("logs a paused leader's late heartbeat, and the reads that wait for that leader", async () => {
    const cluster = await startCluster({ binary: serverBinary(server), size: 2, flags: [ELECTION_FLAG] });
    const leader = await cluster.leader();
    const follower = cluster.members.find((member) => member !== leader)!;
    const followerId = (await follower.client.status()).header!.memberId;
    await leader.client.put("key", "value");
    // A heartbeat is late only compared with an earlier one, and a read makes the leader send one.
    await follower.client.range({ key: bytes("key") });

    leader.signal("SIGSTOP");
    const success = [{ request: { case: "requestRange" as const, value: { key: bytes("other") } } }];
    const reads = [follower.client.range({ key: bytes("key") }), follower.client.call(KV.method.txn, { success })];
    await expectWarning(follower, "waiting for ReadIndex response took too long, retrying", {
      "sent-request-id": expect.any(Number),
      "retry-timeout": "500ms",
    });
    await sleep(100);
    leader.signal("SIGCONT");
    await Promise.all(reads);
    await expectWarning(
      leader,
      "leader failed to send out heartbeat on time; took too long, leader is overloaded likely from slow disk",
      {
        to: followerId.toString(16),
        "heartbeat-interval": "100ms",
        "expected-duration": "200ms",
        "exceeded-duration": longerThan(300),
      },
    );
    const slowRange = { "expected-duration": "100ms", prefix: "read-only range " };
    await expectWarning(follower, SLOW_APPLY, {
      ...slowRange,
      took: longerThan(100),
      request: expect.stringMatching(/^key:"key" ?$/),
      response: expect.stringMatching(/^range_response_count:1 size:\d\d$/),
    });
    // A transaction's time does not include the wait for the leader.
    expect(follower.log).not.toContain("read-only txn");

    leader.signal("SIGSTOP");
    await expect(follower.client.call(KV.method.range, { key: bytes("lost") }, 60_000)).rejects.toThrow("timed out");
    await expectWarning(follower, "timed out waiting for read index response (local node might have slow network)", {
      timeout: "15s",
    });
    await expectWarning(follower, SLOW_APPLY, {
      ...slowRange,
      took: longerThan(10_000),
      request: expect.stringMatching(/^key:"lost" ?$/),
      response: "",
      error: "etcdserver: request timed out",
    });
  });

  test("logs slow lists, read-only transactions and lease calls", async () => {
    const member = (
      await startCluster({ binary: serverBinary(server), size: 1, flags: ["--warning-apply-duration=1us"] })
    ).member(0);
    const { client } = member;
    const expectSlow = (prefix: string, request: RegExp, rest: object) =>
      expectWarning(member, SLOW_APPLY, {
        took: longerThan(0),
        "expected-duration": "1µs",
        prefix,
        request: expect.stringMatching(request),
        ...rest,
      });
    // Large values and keys-only reads each take their own path into the response.
    for (let i = 0; i < 5; i++) await client.put(`key${String(i)}`, "v".repeat(500_000));
    const all = { key: bytes("key"), rangeEnd: bytes("kez") };
    await client.range({ ...all, limit: 4n });
    await expectSlow("read-only range ", /limit:4/, {
      response: expect.stringMatching(/^range_response_count:4 size:2000\d{3}$/),
    });
    await client.range({ ...all, keysOnly: true });
    await expectSlow("read-only range ", /keys_only:true/, {
      response: expect.stringMatching(/^range_response_count:5 size:\d{2,3}$/),
    });
    const success = [all, { key: bytes("none") }].map((value) => ({
      request: { case: "requestRange" as const, value },
    }));
    await client.call(KV.method.txn, { success });
    await expectSlow("read-only txn ", /success:.*key:"none"/, {
      response: expect.stringMatching(/^responses:<range_response_count:5 range_response_count:0> size:2500\d{3}$/),
    });
    await client.call(Lease.method.leaseGrant, { TTL: 60n });
    await expectSlow("", /lease_grant:/, { response: expect.any(String) });
    await expect(client.call(Lease.method.leaseRevoke, { ID: 7n })).rejects.toThrow("not found");
    await expectSlow("", /lease_revoke:/, {
      response: expect.any(String),
      error: expect.stringContaining("lease not found"),
    });
  });
});
