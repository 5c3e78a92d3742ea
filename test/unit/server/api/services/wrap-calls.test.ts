import { create } from "@bufbuild/protobuf";
import { expect, test } from "vitest";
import { AuditJson } from "#/server/api/services/audit/audit-json.ts";
import { AuditLog } from "#/server/api/services/audit/audit-log.ts";
import { clientServices } from "#/server/api/services/services.ts";
import { runToCompletion } from "#/server/lib/base/slices.ts";
import { ActivePolicy } from "#/server/state/policy/active-policy.ts";
import { parsePolicy } from "#/server/state/policy/parse-policy.ts";
import { Impairment } from "#/server/member/tasks/impairment.ts";
import { silentLogger } from "#/test/support/network/peer-member.ts";
import { bytes, TestMachine } from "#/test/support/storage/test-machine.ts";
import { ManualClock } from "#/test/support/time/manual-clock.ts";

const PUT = { key: bytes("/a/x") };
const PUT_OP = { request: { case: "requestPut", value: PUT } };
const LIMITS = [{ prefix: "/a/", keys: 1, requestsPerSecond: 1 }];

/** The services of a member on which alice may use `/a/`. `events` lists the audit lines and the ends of the spans. */
function setUp(limits?: readonly object[]) {
  const [member, clock, events] = [new TestMachine(), new ManualClock(), [] as string[]];
  const { machine } = member;
  for (const request of [
    { authUserAdd: { name: "root" } },
    { authUserGrantRole: { user: "root", role: "root" } },
    { authUserAdd: { name: "alice" } },
    { authRoleAdd: { name: "a" } },
    { authRoleGrantPermission: { name: "a", perm: { permType: 2, key: bytes("/a/"), rangeEnd: bytes("/a0") } } },
    { authUserGrantRole: { user: "alice", role: "a" } },
    { authEnable: {} },
  ])
    member.apply(request);
  const tokens = new Map([
    ["alice", "alice"],
    ["root", "root"],
  ]);
  const counts = { resolutions: 0, checks: 0, checksBeforeProposal: 0 };
  const checkWrite = machine.auth.rights.checkWrite.bind(machine.auth.rights);
  machine.auth.rights.checkWrite = (caller, keys) => (counts.checks++, checkWrite(caller, keys));
  const node = {
    machine,
    clock,
    selfId: 1n,
    clusterId: 2n,
    logger: silentLogger,
    raftStatus: { term: 2 },
    leadership: { leader: 1n },
    impairment: new Impairment(clock, silentLogger),
    config: { rateWaitBytes: 2 ** 20, redirectsClients: true, tickMs: 100, electionTicks: 10 },
    logins: { userOf: (token) => (counts.resolutions++, tokens.get(token)) },
    read: (work) => member.run(work),
    reserveMemory: () => undefined,
    resolve: (response) => member.resolve(response),
    checkQuota: () => undefined,
    linearizable: async () => undefined,
    propose: async (command, { username, revision }) => {
      counts.checksBeforeProposal = counts.checks;
      return member.apply({ ...command, header: { username, authRevision: BigInt(revision) } });
    },
  };
  const policy = new ActivePolicy();
  runToCompletion(
    policy.adopt(parsePolicy({ limits, audit: { rules: [{ operations: ["Write", "Denied"] }] } }), machine.mvcc),
  );
  const write = (line) => events.push(`audit ${JSON.parse(line).error ?? "OK"}`);
  const auditLog = new AuditLog({ node, policy, json: new AuditJson("m0"), write });
  const span = { begin: () => ({ end: () => undefined }), end: () => events.push("span") };
  const features = limits && { policy, auditLog, tracer: { beginCall: () => span } };
  const methods = clientServices(node, { maxTxnOps: 2 }, { tokens: { kind: "simple" } }, features);
  const call = async (name, fields, metadata = {}) => {
    const { handle, input } = methods.find((method) => method.name === name);
    const context = { metadata: (key) => ({ token: "alice", ...metadata })[key], onCancelled: () => undefined };
    try {
      await handle(create(input, fields), context);
      return "OK";
    } catch (error) {
      return error.fault ?? error;
    }
  };
  const activity = () => policy.accounts.forKey("/a/")[0].activity;
  return { member, node, clock, tokens, counts, events, call, activity };
}

test.each([
  ["no-leader", "Put", PUT, { hasleader: "true", token: "unknown" }],
  ["invalid-auth-token", "Put", PUT, { token: "unknown" }],
  ["too-many-ops", "Txn", { success: [PUT_OP, PUT_OP, PUT_OP] }, {}],
])(
  "a call that fails with %s is audited within its span, and is not charged",
  async (fault, name, fields, metadata) => {
    const { node, call, events, activity } = setUp(LIMITS);
    node.leadership.leader = 0n;
    expect(await call(name, fields, metadata)).toBe(fault);
    expect(events).toEqual([`audit ${fault}`, "span"]);
    expect(activity().requests).toBe(0);
  },
);

const GO_CLIENT = { "client-api-version": "3.7" };

test("a call that an impaired member sends away is audited, and is not charged", async () => {
  const { node, clock, call, events, activity } = setUp(LIMITS);
  node.impairment.update("no-leader", 0);
  const refused = call("Put", PUT, GO_CLIENT);
  clock.advance(70);
  expect(await refused).toBe("not-submitted");
  expect(events).toEqual(["audit not-submitted", "span"]);
  expect(activity().requests).toBe(0);
});

test.each([
  ["Put", PUT, GO_CLIENT, true],
  ["Put", PUT, {}, false],
  ["DeleteRange", PUT, GO_CLIENT, true],
  ["LeaseGrant", { TTL: 5n }, GO_CLIENT, true],
  ["Unlock", PUT, GO_CLIENT, false],
])("the proposal of %s %o with metadata %o can be refused: %s", async (name, fields, metadata, expected) => {
  const { node, call } = setUp(LIMITS);
  const { propose } = node;
  const refusable = [];
  node.propose = (command, caller, context) => (
    refusable.push(context.redirection !== undefined),
    propose(command, caller)
  );
  expect(await call(name, fields, metadata)).toBe("OK");
  expect(refusable).toEqual([expected]);
});

const DELETION = { key: bytes("/a/"), rangeEnd: bytes("/a0") };

test.each([
  ["Put", PUT, "alice"],
  ["Txn", { success: [PUT_OP] }, "alice"],
  ["Txn", { success: [{ request: { case: "requestDeleteRange", value: DELETION } }] }, "alice"],
  ["DeleteRange", DELETION, "alice"],
  ["LeaseGrant", { TTL: 5n }, "alice"],
  ["Compact", { revision: 1n }, "root"],
  ["Alarm", { action: 2, alarm: 1 }, "root"],
])("%s resolves its caller once, and checks its keys at most once before the proposal", async (name, fields, token) => {
  for (const { call, counts } of [setUp(), setUp(LIMITS)]) {
    expect(await call(name, fields, { token })).toBe("OK");
    expect(counts.resolutions).toBe(1);
    expect(counts.checksBeforeProposal).toBeLessThanOrEqual(1);
  }
});

const asRoot = (member, request) => member.apply({ ...request, header: { username: "root" } });

test.each([
  ["its token expires", "invalid-auth-token", 1, ({ tokens }) => tokens.clear()],
  ["another role is added", "OK", 100, ({ member }) => asRoot(member, { authRoleAdd: { name: "b" } })],
  ["its role is deleted", "permission-denied", 100, ({ member }) => asRoot(member, { authRoleDelete: { role: "a" } })],
])("a put that waits for a rate limit while %s ends with %s", async (_, outcome, requestsPerSecond, change) => {
  const state = setUp([{ prefix: "/a/", keys: 1, requestsPerSecond }]);
  for (let i = 0; i < requestsPerSecond; i++) await state.call("Put", PUT);
  const waiting = state.call("Put", PUT);
  await new Promise(setImmediate);
  expect(state.activity().openRequests).toBe(1);
  change(state);
  // At the higher rate, the wait ends within the second in which it began.
  state.clock.advance(1000 / requestsPerSecond);
  expect(await waiting).toBe(outcome);
  expect(state.counts.resolutions).toBe(requestsPerSecond + 2);
});
