import { Client as GrpcClient, credentials } from "@grpc/grpc-js";
import { expect, onTestFinished, test } from "vitest";
import { Auth } from "#/server/lib/proto/gen/rpc_pb.js";
import { bytes } from "#/test/support/clients/etcd-client.ts";
import { MembershipDriver } from "#/test/support/clients/etcd-membership.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import { startCluster } from "#/test/support/members/start-members.ts";

test("a Kvorum member stays consistent with an etcd 3.6 member that has written non-UTF-8 user names to the Raft log", async () => {
  const flags = ["--strict-reconfig-check=false", "--bcrypt-cost=4"];
  const cluster = await startCluster({ binary: serverBinary("etcd"), size: 1, flags });
  const etcd = cluster.member(0);
  const driver = new MembershipDriver(cluster);
  const kvorum = await driver.add({ isLearner: true, binary: serverBinary("source-3.7") });
  await driver.promote(kvorum);
  const rawClient = new GrpcClient(new URL(etcd.clientUrl).host, credentials.createInsecure());
  onTestFinished(() => rawClient.close());
  const send = (method: string, hex: string): Promise<unknown> =>
    new Promise((resolve) => {
      rawClient.makeUnaryRequest(
        `/etcdserverpb.Auth/${method}`,
        (text) => Buffer.from(text, "hex"),
        String,
        hex,
        resolve,
      );
    });
  const expectAgreement = async (users: readonly string[]): Promise<void> => {
    await etcd.client.put("after", "it");
    expect((await kvorum.client.range({ key: bytes("after") }, 10_000)).count).toBe(1n);
    const statuses = await Promise.all([etcd, kvorum].map(({ client }) => client.call(Auth.method.authStatus, {})));
    expect(statuses[1]?.authRevision).toBe(statuses[0]?.authRevision);
    expect((await kvorum.client.call(Auth.method.userList, {})).users).toEqual(users);
  };
  // Add two users whose names are the single bytes 0xff and 0xfe.
  expect([await send("UserAdd", "0a01ff120161"), await send("UserAdd", "0a01fe120161")]).toEqual([null, null]);
  await expectAgreement(["\uFFFDfe", "\uFFFDff"]);
  await kvorum.stop();
  await cluster.start();
  await expect.poll(() => send("UserDelete", "0a01ff")).toBeNull();
  await expectAgreement(["\uFFFDfe"]);
});
