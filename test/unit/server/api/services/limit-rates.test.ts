import { create } from "@bufbuild/protobuf";
import { expect, test } from "vitest";
import type { Access } from "#/server/api/services/access.ts";
import { limitRates } from "#/server/api/services/policy/limit-rates.ts";
import { LIMITED_OPERATIONS } from "#/server/api/services/policy/limited-operations.ts";
import { RequestLimiter } from "#/server/api/services/policy/request-limiter.ts";
import { ANONYMOUS_CALLER } from "#/server/state/auth/caller.ts";
import type { Node } from "#/server/member/assembly/node.ts";
import { AccountTable } from "#/server/state/policy/account-table.ts";
import type { ActivePolicy } from "#/server/state/policy/active-policy.ts";
import { parsePolicy } from "#/server/state/policy/parse-policy.ts";
import { KV, Lease, RangeRequestSchema, RangeResponseSchema } from "#/server/lib/proto/gen/rpc_pb.js";
import { Election } from "#/server/lib/proto/gen/v3election_pb.js";
import { Lock } from "#/server/lib/proto/gen/v3lock_pb.js";
import type { BoundMethod } from "#/server/lib/rpc/service.ts";
import { bytes } from "#/test/support/storage/test-machine.ts";
import { testMemory } from "#/test/unit/server/lib/memory/test-memory.ts";

const BUDGET_BYTES = 1024 * 1024;

const handle = () => create(RangeResponseSchema);

/** Wraps a Range method, and calls it as the transports do. */
function setUp() {
  const { memory, clock, connect } = testMemory();
  const connection = connect();
  const accounts = new AccountTable(parsePolicy({ limits: [{ eachUnder: "/", requestsPerSecond: 1 }] }).limits);
  const machine = { mvcc: { index: { get: () => undefined } } };
  const node = { clock, config: { rateWaitBytes: BUDGET_BYTES }, machine } as unknown as Node;
  const access = { isEnabled: false, caller: () => ANONYMOUS_CALLER, shareChecks: (call) => call } as unknown as Access;
  const limiter = new RequestLimiter(node, access, { accounts } as ActivePolicy);
  const path = "/etcdserverpb.KV/Range";
  const [method] = limitRates(node, limiter, [
    { kind: "unary", name: "Range", path, handle } as unknown as BoundMethod,
  ]);
  const get = (key: string, heldBytes = 4096) => {
    const account = connection.call();
    const listeners: (() => void)[] = [];
    const call = {
      metadata: () => undefined,
      onCancelled: (run: () => void) => listeners.push(run),
      consumer: { memory: account },
    };
    account.charge(heldBytes);
    account.request.set(heldBytes);
    const result: unknown = method!.handle(create(RangeRequestSchema, { key: bytes(key) }) as never, call as never);
    const isWaiting = result instanceof Promise;
    if (!isWaiting) account.close();
    const outcome = Promise.resolve(result).then(
      () => "done",
      (error: Error) => error.message,
    );
    return { isWaiting, outcome, cancel: () => listeners.forEach((run) => run()) };
  };
  return { clock, memory, get };
}

test("waiting requests hold no part of the share for requests", async () => {
  const { clock, memory, get } = setUp();
  const [, second] = Array.from({ length: 100 }, () => get("/a/x"));
  expect(memory.requests.usedBytes).toBe(0);
  expect(get("/b/x").isWaiting).toBe(false);
  clock.advance(1000);
  expect(await second!.outcome).toBe("done");
});

test("a canceled request leaves at once, and makes space for another in the memory for waiting requests", async () => {
  const { get } = setUp();
  const [, waiting, refused] = Array.from({ length: 3 }, () => get("/a/x", BUDGET_BYTES * 0.4));
  expect(await refused!.outcome).toBe("rate-limited");
  waiting!.cancel();
  expect(await waiting!.outcome).toBe("canceled");
  const next = get("/a/x", BUDGET_BYTES * 0.4);
  next.cancel();
  expect(await next.outcome).toBe("canceled");
});

test("the reads of health checks never wait", () => {
  const { get } = setUp();
  expect(["/a/x", "/a/health", "/a/wealth"].map((key) => get(key).isWaiting)).toEqual([false, false, true]);
});

test("every method of the KV, Lease, Lock and Election services is limited, except for keep-alives", () => {
  const paths = [KV, Lease, Lock, Election].flatMap(({ typeName, methods }) =>
    methods.map(({ name }) => `/${typeName}/${name}`),
  );
  expect([...Object.keys(LIMITED_OPERATIONS), "/etcdserverpb.Lease/LeaseKeepAlive"].toSorted()).toEqual(
    paths.toSorted(),
  );
});
