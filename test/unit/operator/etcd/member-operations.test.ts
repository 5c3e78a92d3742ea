import { expect, onTestFinished, test, vi } from "vitest";
import { ManualClock } from "#/test/support/time/manual-clock.ts";
import { EndpointClients, MAX_IDLE_MS } from "#/operator/etcd/endpoint-clients.ts";
import type { EtcdFailureKind } from "#/operator/etcd/etcd-failure.ts";
import {
  addLearner,
  listMembers,
  moveLeader,
  promoteLearner,
  removeMember,
  replaceMember,
} from "#/operator/etcd/member-operations.ts";
import { Client } from "#/server/client/client.ts";
import { Code, RpcError } from "#/server/lib/rpc/status.ts";
import { faultStatus } from "#/server/lib/rpc/fault-status.ts";
import type { Fault } from "#/server/lib/base/domain-error.ts";
import { fakeEtcd, type FakeHandlers } from "#/test/support/operator/fake-etcd.ts";

const URL_0 = "http://x-0.x-peers.ns.svc:2380";
const URL_1 = "http://x-1.x-peers.ns.svc:2380";
const voter = { ID: 0x8000000000000001n, name: "x-0", peerURLs: [URL_0], clientURLs: [], isLearner: false };
const learner = { ID: 2n, name: "", peerURLs: [URL_1], clientURLs: [], isLearner: true };

async function connect(handlers: FakeHandlers) {
  const fake = await fakeEtcd(handlers);
  const client = new Client({ endpoints: [fake.endpoint] });
  onTestFinished(() => client.close());
  return { client, calls: fake.calls };
}

function refuse(fault: Fault): () => never {
  const [code, message] = faultStatus[fault];
  return () => {
    throw new RpcError(code, message);
  };
}

test("lists members with a linearizable read, and formats their IDs in hex", async () => {
  const { client } = await connect({
    cluster: {
      memberList: ({ linearizable }) => ({ members: linearizable ? [voter, learner] : [] }),
    },
  });
  expect(await listMembers(client)).toEqual({
    ok: true,
    value: [
      { id: "8000000000000001", name: "x-0", peerUrls: [URL_0], clientUrls: [], isLearner: false },
      { id: "2", name: "", peerUrls: [URL_1], clientUrls: [], isLearner: true },
    ],
  });
});

test("adding a learner is idempotent", async () => {
  const members = [voter];
  const { client, calls } = await connect({
    cluster: {
      memberList: () => ({ members }),
      memberAdd: ({ peerURLs, isLearner }) => {
        const member = { ...learner, peerURLs, isLearner };
        members.push(member);
        return { member };
      },
    },
  });
  for (let attempt = 0; attempt < 2; attempt++) {
    expect(await addLearner(client, URL_1)).toMatchObject({ ok: true, value: { id: "2", isLearner: true } });
  }
  expect(calls.filter((name) => name === "MemberAdd")).toHaveLength(1);
});

test("returns a learner that another client added between the list and add calls", async () => {
  let listCalls = 0;
  const { client } = await connect({
    cluster: {
      memberList: () => ({ members: listCalls++ === 0 ? [voter] : [voter, learner] }),
      memberAdd: refuse("peer-url-exist"),
    },
  });
  expect(await addLearner(client, URL_1)).toMatchObject({ ok: true, value: { id: "2" } });
});

test("adding a learner at a voter's URL is a conflict, and sends no add request", async () => {
  const { client, calls } = await connect({ cluster: { memberList: () => ({ members: [voter] }) } });
  expect(await addLearner(client, URL_0)).toEqual({
    ok: false,
    failure: { kind: "Conflict", message: `adding a learner at ${URL_0}: voter 8000000000000001 already has this URL` },
  });
  expect(calls).toEqual(["MemberList"]);
});

test("adding a learner returns the existing learner if it shares its URL with the voter that it replaces", async () => {
  const successor = { ...learner, peerURLs: [URL_0] };
  const { client } = await connect({ cluster: { memberList: () => ({ members: [voter, successor] }) } });
  expect(await addLearner(client, URL_0)).toMatchObject({ ok: true, value: { id: "2" } });
});

test.each([
  ["the leader accepts it", () => ({}), "Promoted"],
  ["the learner has not caught up", refuse("learner-not-ready"), "NotInSync"],
  ["the member is already a voter", refuse("member-not-learner"), "Promoted"],
] as const)("when %s, promoting a learner returns %3$s", async (_label, memberPromote, value) => {
  const { client } = await connect({ cluster: { memberPromote } });
  expect(await promoteLearner(client, "2")).toEqual({ ok: true, value });
});

test("removing a member succeeds even if it is already removed", async () => {
  const removed: bigint[] = [];
  const existing = await connect({
    cluster: {
      memberRemove: ({ ID }) => {
        removed.push(ID);
        return {};
      },
    },
  });
  expect(await removeMember(existing.client, "8000000000000001")).toEqual({ ok: true, value: undefined });
  expect(removed).toEqual([0x8000000000000001n]);
  const alreadyRemoved = await connect({ cluster: { memberRemove: refuse("member-not-found") } });
  expect(await removeMember(alreadyRemoved.client, "2")).toEqual({ ok: true, value: undefined });
});

test("transfers leadership to the given member", async () => {
  const targets: bigint[] = [];
  const { client } = await connect({
    maintenance: {
      moveLeader: ({ targetID }) => {
        targets.push(targetID);
        return {};
      },
    },
  });
  expect(await moveLeader(client, "ff")).toEqual({ ok: true, value: undefined });
  expect(targets).toEqual([0xffn]);
});

test("replacing a member reports the new member first as a learner and then as a voter", async () => {
  let isLearner = true;
  const { client } = await connect({
    membership: { replace: () => ({ successor: { ...learner, isLearner } }) },
  });
  const replace = () => replaceMember(client, "1", URL_0);
  expect(await replace()).toEqual({ ok: true, value: { phase: "Learner", successor: "2" } });
  isLearner = false;
  expect(await replace()).toEqual({ ok: true, value: { phase: "Replaced", successor: "2" } });
});

test.each([
  [
    "succeeds if an earlier call completed the swap but its response was lost",
    [{ ...voter, ID: 9n }],
    { phase: "Replaced", successor: "9" },
  ],
  ["fails if the member does not exist and no voter has its URL", [{ ...learner, peerURLs: [URL_0] }], undefined],
])("replacing a member %s", async (_label, members, value) => {
  const { client } = await connect({
    membership: { replace: refuse("member-not-found") },
    cluster: { memberList: () => ({ members }) },
  });
  const result = await replaceMember(client, "1", URL_0);
  if (value) expect(result).toEqual({ ok: true, value });
  else expect(result).toMatchObject({ ok: false, failure: { kind: "NotFound" } });
});

const kinds: readonly (readonly [Fault, EtcdFailureKind])[] = [
  ["unhealthy", "Refused"],
  ["not-enough-started", "Refused"],
  ["member-not-enough-started", "Refused"],
  ["not-supported-for-learner", "Refused"],
  ["bad-leader-transferee", "Refused"],
  ["too-many-learners", "Conflict"],
  ["member-exist", "Conflict"],
  ["not-leader", "NotLeader"],
  ["leader-changed", "NotLeader"],
  ["no-leader", "NoQuorum"],
  ["timeout", "NoQuorum"],
  ["timeout-leader-transfer", "NoQuorum"],
  ["stopped", "Unreachable"],
  ["not-capable", "Unsupported"],
  ["corrupt", "Broken"],
  ["no-space", "Broken"],
  ["auth-failed", "Unexpected"],
];

test.each(kinds)("the etcd error %s maps to %s", async (fault, kind) => {
  const { client } = await connect({ maintenance: { moveLeader: refuse(fault) } });
  const [, text] = faultStatus[fault];
  expect(await moveLeader(client, "1")).toEqual({
    ok: false,
    failure: { kind, message: `transferring leadership to member 1: ${text.replace("etcdserver: ", "")}` },
  });
});

test("distinguishes an unreachable member, an unsupported method and a timeout", async () => {
  const stoppedMember = await fakeEtcd({});
  stoppedMember.stop();
  const unreachableClient = new Client({ endpoints: [stoppedMember.endpoint] });
  onTestFinished(() => unreachableClient.close());
  expect(await listMembers(unreachableClient)).toMatchObject({ failure: { kind: "Unreachable" } });
  const { client: clientWithoutMethod } = await connect({ cluster: { memberList: () => ({}) } });
  expect(await moveLeader(clientWithoutMethod, "1")).toMatchObject({ failure: { kind: "Unsupported" } });
  const timingOut = await connect({
    maintenance: {
      moveLeader: () => {
        throw new RpcError(Code.DEADLINE_EXCEEDED, "context deadline exceeded");
      },
    },
  });
  expect(await moveLeader(timingOut.client, "1")).toMatchObject({ failure: { kind: "TimedOut" } });
});

test.each(["", "xyz", "0x12", "12345678901234567"])(
  "rejects the invalid member ID %o without sending a request",
  async (id) => {
    const { client, calls } = await connect({ cluster: { memberRemove: () => ({}) } });
    for (const result of [
      await promoteLearner(client, id),
      await removeMember(client, id),
      await moveLeader(client, id),
    ]) {
      expect(result).toMatchObject({ ok: false, failure: { kind: "Unexpected" } });
    }
    expect(await replaceMember(client, id, URL_0)).toMatchObject({ ok: false });
    expect(calls).toEqual([]);
  },
);

test("reuses the client for the same endpoints, and creates a new one for a different certificate", () => {
  const clients = new EndpointClients(new ManualClock());
  onTestFinished(() => clients.close());
  const singleEndpoint = clients.clientFor("10.0.0.1:2379");
  const twoEndpoints = clients.clientFor("10.0.0.1:2379", "10.0.0.2:2379");
  expect(clients.clientFor("10.0.0.1:2379")).toBe(singleEndpoint);
  expect(twoEndpoints).not.toBe(singleEndpoint);
  const secured = clients.withTls({ version: "1" }).clientFor("10.0.0.1:2379");
  expect(secured).not.toBe(singleEndpoint);
  expect(clients.withTls({ version: "1" }).clientFor("10.0.0.1:2379")).toBe(secured);
  expect(clients.withTls({ version: "2" }).clientFor("10.0.0.1:2379")).not.toBe(secured);
});

test("evicts the least recently used client when there are more than 512", () => {
  const clients = new EndpointClients(new ManualClock());
  onTestFinished(() => clients.close());
  const first = clients.clientFor("10.0.0.1:1");
  const second = clients.clientFor("10.0.0.1:2");
  expect(clients.clientFor("10.0.0.1:1")).toBe(first);
  for (let port = 3; port <= 513; port++) clients.clientFor(`10.0.0.1:${String(port)}`);
  expect(clients.clientFor("10.0.0.1:1")).toBe(first);
  expect(clients.clientFor("10.0.0.1:2")).not.toBe(second);
});

test("closes the client of a pod that is gone without any further request, and keeps one that is in use", () => {
  const clock = new ManualClock();
  const clients = new EndpointClients(clock);
  onTestFinished(() => clients.close());
  const [gone, used] = ["10.0.0.1:1", "10.0.0.2:1"].map((endpoint) => vi.spyOn(clients.clientFor(endpoint), "close"));
  clock.advance(MAX_IDLE_MS - 1);
  clients.clientFor("10.0.0.2:1");
  expect(gone).not.toHaveBeenCalled();
  clock.advance(MAX_IDLE_MS / 2);
  expect(gone).toHaveBeenCalledOnce();
  expect(used).not.toHaveBeenCalled();
});
