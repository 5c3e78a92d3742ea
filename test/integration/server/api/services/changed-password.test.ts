import { describe, expect, onTestFinished, test } from "vitest";
import { Client } from "#/server/client/client.ts";
import { observeLeaders } from "#/server/client/election.ts";
import { KeptLease } from "#/server/client/kept-lease.ts";
import { watchChanges } from "#/server/client/watch-changes.ts";
import { startProxy } from "#/test/support/members/running-proxy.ts";
import { bytes } from "#/test/support/clients/etcd-client.ts";
import { TOKEN_KINDS } from "#/test/support/members/authentication.ts";
import { collect, connect, post, startMember, startWaitingCalls, text, under, type Member } from "./access-fixture.ts";

const REFUSED_TOKEN = /invalid auth token|revision of auth store is old/;
const REFUSED: unknown = expect.stringMatching(REFUSED_TOKEN);
const CHANGED = "the user's password has changed";

const changePassword = ({ root }: Member, name = "alice") => root.auth.userChangePassword({ name, password: "new" });

describe.each(TOKEN_KINDS)("with %s tokens", (tokens) => {
  describe.each(["a member", "the gRPC proxy"])("through %s", (route) => {
    const endpointOf = async ({ url }: Member): Promise<string> =>
      route === "a member" ? url : (await startProxy("kvorum", "grpc-proxy", [url])).address;

    test("a new password ends every call that began with the old one", async () => {
      const member = await startMember({ tokens });
      const calls = await startWaitingCalls(member, connect(await endpointOf(member)), await member.logIn("alice"));
      await changePassword(member);
      await calls.proceed();
      const watched = [route === "a member" ? expect.stringContaining(CHANGED) : REFUSED];
      await expect
        .poll(() => calls)
        .toMatchObject({ observed: ["first", REFUSED], renewals: ["600", REFUSED], watched });
      expect(await Promise.all(calls.waiters)).toEqual([REFUSED, REFUSED]);
    });

    test("only a client that knows the new password resumes, and it misses nothing", async () => {
      const member = await startMember({ tokens });
      const { root, put } = member;
      const [endpoint, user] = [await endpointOf(member), { name: "alice", password: "secret" }];
      const [informed, uninformed] = [new Client({ endpoints: [endpoint], user }), connect(endpoint, "alice")];
      const stop = new AbortController();
      onTestFinished(() => {
        stop.abort();
        informed.close();
      });
      const { ID } = await root.lease.leaseGrant({ TTL: 600n });
      const { leader } = await root.election.campaign({ name: bytes("b/election"), lease: ID, value: bytes("1") });
      await put("a/key", "1");
      const seen = [informed, uninformed].flatMap((client) => [
        collect(watchChanges(client, { ...under("a"), startRevision: 1, signal: stop.signal }), ({ events }) =>
          events.map(({ kv }) => text(kv?.value)),
        ),
        collect(observeLeaders(client, "b/election", stop.signal), ({ value }) => [value]),
      ]);
      const [kept, lost] = [
        await KeptLease.grant(informed, { ttlSeconds: 6 }),
        await KeptLease.grant(uninformed, { ttlSeconds: 6 }),
      ];
      await expect.poll(() => seen).toEqual([["1"], ["1"], ["1"], ["1"]]);
      user.password = "new";
      await changePassword(member);
      for (const value of ["2", "3"]) await put("a/key", value);
      await root.election.proclaim({ leader, value: bytes("2") });
      const failed = ["1", expect.stringContaining("authentication failed")];
      await expect.poll(() => seen).toEqual([["1", "2", "3"], ["1", "2"], failed, failed]);
      await expect.poll(() => root.lease.leaseTimeToLive({ ID: lost.id })).toMatchObject({ TTL: -1n });
      expect([kept.lost.aborted, lost.lost.aborted]).toEqual([false, true]);
      await kept.revoke();
    });
  });

  test("a new password ends a watch and an observation through the JSON gateway", async () => {
    const member = await startMember({ tokens });
    const { url, root, put } = member;
    const alice = await member.logIn("alice");
    const { leader } = await root.election.campaign({ name: bytes("a/election"), value: bytes("first") });
    const responses = [
      await post(url, "watch", alice, { create_request: { key: btoa("a/key") } }),
      await post(url, "election/observe", alice, { name: btoa("a/election") }),
    ];
    await changePassword(member);
    await put("a/key", "secret");
    await root.election.proclaim({ leader, value: bytes("secret") });
    const bodies = responses.map(({ body }) => collect(body!, (chunk) => [text(chunk)]));
    await expect.poll(() => bodies.map((body) => body.join(""))).toEqual([expect.stringContaining(CHANGED), REFUSED]);
    expect(bodies.join()).not.toContain(btoa("secret"));
  });

  test("a new password ends a snapshot and a range stream", async () => {
    const member = await startMember({ tokens });
    for (let index = 0; index < 60; index++) await member.put(`a/${String(index)}`, "x".repeat(1_000_000));
    await member.root.auth.userGrantRole({ user: "alice", role: "root" });
    const [{ client }, alice] = [member, await member.logIn("alice")];
    const streams = [client.maintenance.snapshot({}, alice), client.kv.rangeStream(under("a"), alice)];
    const readers = streams.map((stream): AsyncIterator<unknown> => stream[Symbol.asyncIterator]());
    for (const reader of readers) await reader.next();
    await changePassword(member);
    const outcomes = readers.map((reader) => collect({ [Symbol.asyncIterator]: () => reader }, () => []));
    await expect.poll(() => outcomes).toEqual([[REFUSED], [REFUSED]]);
  });

  test.each<[string, (member: Member) => Promise<unknown>]>([
    ["has a new password", changePassword],
    ["is deleted", ({ root }) => root.auth.userDelete({ name: "alice" })],
    [
      "is deleted and created again",
      async ({ root }) => {
        await root.auth.userDelete({ name: "alice" });
        await root.auth.userAdd({ name: "alice", password: "secret" });
        await root.auth.userGrantRole({ user: "alice", role: "root" });
      },
    ],
  ])("an administrator's token opens nothing once its user %s", async (_, revoke) => {
    const member = await startMember({ tokens });
    await member.root.auth.userGrantRole({ user: "alice", role: "root" });
    const [{ client }, alice] = [member, await member.logIn("alice")];
    const calls = [
      () => client.auth.userChangePassword({ name: "bob", password: "mine" }, alice),
      () => client.maintenance.snapshot({}, alice)[Symbol.asyncIterator]().next(),
      () => client.lease.leaseGrant({ TTL: 600n }, alice),
      () => client.cluster.memberList({}, alice),
    ];
    // The first call changes another user, which must not end these rights.
    for (const call of calls) await call();
    await revoke(member);
    for (const call of calls) await expect(call()).rejects.toThrow(REFUSED_TOKEN);
  });
});
