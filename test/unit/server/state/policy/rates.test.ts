import { create, type MessageInitShape } from "@bufbuild/protobuf";
import { expect, test } from "vitest";
import { runToCompletion } from "#/server/lib/base/slices.ts";
import { AccountTable } from "#/server/state/policy/account-table.ts";
import { parsePolicy } from "#/server/state/policy/parse-policy.ts";
import { Admission, admissionDependencies } from "#/server/state/policy/rates/admission.ts";
import { CountedWatch } from "#/server/state/policy/rates/counted-watch.ts";
import { simpleDemands, slicedDemands } from "#/server/state/policy/rates/demand.ts";
import type { Operation } from "#/server/state/policy/total-by-account.ts";
import { RequestOpSchema } from "#/server/lib/proto/gen/rpc_pb.js";
import { statusOf } from "#/server/lib/rpc/fault-status.ts";
import { ManualClock } from "#/test/support/time/manual-clock.ts";
import { bytes, TestMachine } from "#/test/support/storage/test-machine.ts";

type Op = MessageInitShape<typeof RequestOpSchema>;

const put = (key: string, size = 0): Op => ({
  request: { case: "requestPut", value: { key: bytes(key), value: new Uint8Array(size) } },
});
const range = (key: string, rangeEnd = ""): Op => ({
  request: { case: "requestRange", value: { key: bytes(key), rangeEnd: bytes(rangeEnd) } },
});
const txn = (success: Op[], failure: Op[] = []): Op => ({
  request: { case: "requestTxn", value: { success, failure } },
});

function setUp(...limits: object[]) {
  const clock = new ManualClock();
  const dependencies = admissionDependencies(clock, 1e9);
  let accounts = new AccountTable(parsePolicy({ limits }).limits);
  const demands = (op: Op, user = "") => {
    const sources = { accounts, index: { get: () => undefined }, user: accounts.forUser(user) };
    const operation = create(RequestOpSchema, op).request as Operation;
    return simpleDemands(sources, operation) ?? runToCompletion(slicedDemands(sources, operation));
  };
  const send = (op: Op, user?: string) => {
    const admission = new Admission(dependencies, demands(op, user));
    const request = { admission, result: admission.mustWait ? "waiting" : "admitted" };
    if (admission.mustWait)
      admission.wait(1).then(
        () => (request.result = "admitted"),
        (error: unknown) => (request.result = statusOf(error)!.message),
      );
    return request;
  };
  return {
    clock,
    demands,
    send,
    account: (key: string) => accounts.forKey(key)[0]!,
    tenants: () => (accounts.dropUnusedTenants(), [...accounts.tenantAccounts()].map(({ name }) => name)),
    advance: async (ms: number) => {
      clock.advance(ms);
      await new Promise((resolve) => setImmediate(resolve));
    },
    reload: (...next: object[]) => {
      const previous = accounts;
      accounts = new AccountTable(parsePolicy({ limits: next }).limits);
      accounts.inheritActivity(previous);
    },
  };
}

test("a request is charged to its user first, and then to every prefix that it overlaps", () => {
  const { demands } = setUp({ prefix: "/" }, { prefix: "/a/" }, { prefix: "/b/" }, { user: "ann" });
  const names = (op: Op, user?: string) => demands(op, user).map(({ account }) => account.name);
  expect(names(put("/a/x"), "ann")).toEqual(["ann", "/a/", "/"]);
  expect(names(range("/a/", "/a0"))).toEqual(["/a/", "/"]);
  expect(names(range("\0", "\0"))).toEqual(["/", "/a/", "/b/"]);
  expect(names(txn([], [txn([range("/b/x")])]))).toEqual(["/b/", "/"]);
  expect(names(txn([]), "ann")).toEqual(["ann"]);
});

test("a transaction costs each prefix the bytes of the branch that writes more under it", () => {
  const { demands } = setUp({ prefix: "a" }, { prefix: "b" });
  const request = txn([put("a1", 10), put("a2", 10), put("b1", 1)], [put("a1", 15), put("b1", 50)]);
  // A put of a two-byte key has six bytes apart from its value.
  expect(demands(request).map(({ writeBytes }) => writeBytes)).toEqual([32, 56]);
});

test("a refusal names the account, the limit and the remedy, and is counted with its delay", async () => {
  const { send, advance, account } = setUp({ prefix: "/a/", writeBytesPerSecond: 10 }, { prefix: "/b/" });
  const [, late, read, other] = [put("/a/x", 92), put("/a/x"), range("/a/x"), put("/b/x")].map((op) => send(op));
  expect([late!.result, read!.result, other!.result]).toEqual(["waiting", "admitted", "admitted"]);
  await advance(4000);
  expect(late!.result).toBe(
    'kvorum: rate limit exceeded for prefix "/a/": its writeBytesPerSecond is 10 on each member, and the request ' +
      "waited for 4 s; retry later at a lower rate, or raise the limit",
  );
  expect(account("/a/").activity).toMatchObject({
    requests: 2,
    writtenBytes: 100,
    delayedRequests: 1,
    delayMs: 4000,
    refusals: { writeBytesPerSecond: 1 },
  });
});

test("only four lists start before the first is charged, and small responses let the next ones start at once", async () => {
  const { send, advance } = setUp({ prefix: "/a/", readBytesPerSecond: 1000 });
  const lists = Array.from({ length: 20 }, () => send(range("/a/", "/a0")));
  const admitted = () => lists.filter(({ result }) => result === "admitted").length;
  const respond = (from: number, size: number) => {
    for (const { admission } of lists.slice(from, from + 4)) {
      admission.countResponse(size);
      admission.finish(false);
    }
  };
  expect(admitted()).toBe(4);
  respond(0, 0);
  await advance(0);
  expect(admitted()).toBe(8);
  respond(4, 1000);
  await advance(3249);
  expect(admitted()).toBe(8);
  await advance(1);
  expect(admitted()).toBe(9);
});

test("a list that reaches beyond a prefix costs it at most the size of its own keys", () => {
  const { send, account } = setUp({ prefix: "/" }, { prefix: "/a/", readBytesPerSecond: 1000 });
  Object.assign(account("/a/"), { keys: 1, bytes: 68 });
  const { admission } = send(range("/", "0"));
  for (const size of [60, 1e6]) admission.countResponse(size);
  admission.finish(false);
  expect([account("/a/").activity.readBytes, account("/").activity.readBytes]).toEqual([100, 1_000_060]);
  expect(send(range("/a/x")).result).toBe("admitted");
});

test("a reload keeps a debt, and the waiting requests follow the new rate", async () => {
  const { send, advance, reload } = setUp({ eachUnder: "/", writeBytesPerSecond: 10 });
  const [, first, second] = [put("/a/x", 991), put("/a/x", 991), put("/a/x")].map((op) => send(op));
  reload({ eachUnder: "/", writeBytesPerSecond: 1000 });
  await advance(1989);
  expect(first!.result).toBe("waiting");
  await advance(1);
  expect([first!.result, second!.result]).toEqual(["admitted", "waiting"]);
  reload();
  await advance(0);
  expect(second!.result).toBe("admitted");
});

test("a tenant without keys keeps its account while it has a debt, a read in progress or a watch", async () => {
  const { clock, send, demands, advance, tenants } = setUp({ eachUnder: "/", writeBytesPerSecond: 10 });
  send(put("/debt/x", 100));
  const { admission } = send(range("/read/x"));
  const watch = new CountedWatch(clock, demands(range("/watch/", "/watch0")));
  await advance(5000);
  expect(tenants()).toEqual(["/debt/", "/read/", "/watch/"]);
  admission.finish(false);
  watch.release();
  await advance(10_000);
  expect(tenants()).toEqual([]);
});

test("a watch counts for every prefix that it overlaps, and a refused watch counts for none", () => {
  const { clock, demands, account } = setUp({ prefix: "/a/", watches: 5 }, { prefix: "/b/", watches: 1 });
  const watchAll = () => new CountedWatch(clock, demands(range("/", "0")));
  const first = watchAll();
  expect(watchAll).toThrow("too-many-watches");
  expect(account("/a/").activity.watches).toBe(1);
  first.release();
  watchAll();
  expect(account("/b/").activity).toMatchObject({ watches: 1, refusals: { watches: 1 } });
});

test("events from the history use the read limit, and live events are only counted", () => {
  const { clock, demands, account } = setUp({ prefix: "/a/", readBytesPerSecond: 100 });
  const watch = new CountedWatch(clock, demands(range("/a/", "/a0")));
  watch.countEvents(1000, "live");
  expect(watch.mayReadHistory).toBe(true);
  watch.countEvents(200, "history");
  expect(watch.mayReadHistory).toBe(false);
  clock.advance(1000);
  expect([watch.mayReadHistory, account("/a/").activity.readBytes]).toEqual([true, 1200]);
});

test("a watch reads no history while a request of its tenant waits for the read limit", async () => {
  const { clock, demands, send, advance } = setUp({ prefix: "/a/", readBytesPerSecond: 100 });
  const watch = new CountedWatch(clock, demands(range("/a/", "/a0")));
  watch.countEvents(100, "history");
  const list = send(range("/a/", "/a0"));
  await advance(100);
  expect([watch.mayReadHistory, list.result]).toEqual([false, "waiting"]);
  await advance(150);
  expect([watch.mayReadHistory, list.result]).toEqual([true, "admitted"]);
});

test("a put that keeps its value costs the size of that value", () => {
  const member = new TestMachine();
  member.put("k", "v".repeat(100));
  const accounts = new AccountTable(parsePolicy({ limits: [{ prefix: "" }] }).limits);
  const { request } = create(RequestOpSchema, {
    request: { case: "requestPut", value: { key: bytes("k"), ignoreValue: true } },
  });
  const sources = { accounts, index: member.machine.mvcc.index, user: undefined };
  expect(simpleDemands(sources, request)).toMatchObject([{ writeBytes: 105 }]);
});

test("a tenant's range without its trailing slash does not use the empty shared account", () => {
  const { demands, account } = setUp({ eachUnder: "/" });
  account("/a/x");
  expect(demands(range("/a", "/b")).map((demand) => demand.account.name)).toEqual(["/a/"]);
});

test("a small read passes the debt of a list, unless small reads have returned more than their share", () => {
  const { send } = setUp({ prefix: "/a/", readBytesPerSecond: 1000 });
  const read = (op: Op, size: number): void => {
    const { admission, result } = send(op);
    expect(result).toBe("admitted");
    admission.countResponse(size);
    admission.finish(false);
  };
  read(range("/a/", "/a0"), 100_000);
  read(range("/a/x"), 10);
  // A read of an earlier revision can return far more than the key's current size.
  read(range("/a/x"), 5000);
  expect(send(range("/a/x")).result).toBe("waiting");
});
