import { beforeEach, expect, test } from "vitest";
import { ClientMemory } from "#/server/lib/memory/client-memory.ts";
import type { ConnectionAccount } from "#/server/lib/memory/connection-account.ts";
import { POLL_MS, STALL_POLLS, UNLIMITED } from "#/server/lib/memory/client-limits.ts";
import { ADMIN_HOST_BYTES, MAX_ADMIN_HOSTS } from "#/server/lib/memory/connections.ts";
import { ManualClock } from "#/test/support/time/manual-clock.ts";

/** The budget has room for 672 ordinary connections, and connections are closed above 768. */
const ORDINARY = 100;
const BUDGET = 672 * ORDINARY;
const MAX_INPUT = 40_000;
const STALL_MS = STALL_POLLS * POLL_MS;
let memory: ClientMemory;
let clock: ManualClock;

beforeEach(() => {
  clock = new ManualClock();
  memory = new ClientMemory(() => ({ ...UNLIMITED, connectionBytes: BUDGET, maxInputBytes: MAX_INPUT }), clock);
});

function connect(host: string, bytes = ORDINARY): ConnectionAccount {
  const account = memory.open({ host, receivedBytes: () => 0, sentBytes: () => 0, close: () => {} });
  account.chargeStanding(bytes);
  return account;
}

/** Without a host, each connection has its own. */
function crowd(count: number, host?: string, bytes = ORDINARY): ConnectionAccount[] {
  return Array.from({ length: count }, (_, index) => connect(host ?? `agent ${String(index)}`, bytes));
}

const closed = (accounts: readonly ConnectionAccount[]): number => accounts.filter(({ isClosed }) => isClosed).length;

test.each([undefined, "controller"])("a full budget refuses newcomers and closes nothing (host: %s)", (host) => {
  const accounts = [...crowd(20, "controller"), ...crowd(651, host)];
  expect(memory.admitConnection(host ?? "new")).toBe(true);
  accounts.push(connect(host ?? "new"));
  expect([memory.admitConnection(host ?? "new"), closed(accounts)]).toEqual([false, 0]);
});

test.each([undefined, "controller"])(
  "when connections outgrow the budget, the newest are closed (host: %s)",
  (host) => {
    const accounts = [...crowd(20, "controller"), ...crowd(652, host)];
    accounts[0]?.chargeStanding(96 * ORDINARY);
    expect(closed(accounts)).toBe(0);
    accounts[0]?.chargeStanding(1);
    expect([closed(accounts), closed(accounts.slice(-97))]).toEqual([97, 97]);
  },
);

test("traffic keeps no newcomer out", () => {
  connect("greedy").charge(MAX_INPUT);
  expect(memory.admitConnection("greedy")).toBe(true);
});

test.each([
  [224, false],
  [225, true],
])("beside a host with %i of 672 connections, another host is admitted: %s", (count, isAdmitted) => {
  crowd(count, "greedy");
  crowd(672 - count);
  expect([memory.admitConnection("new"), memory.admitConnection("greedy")]).toEqual([isAdmitted, false]);
});

test("a greedy host loses its newest connections to the hosts that come after it", () => {
  const [greedy, others] = [crowd(672, "greedy"), crowd(97)];
  expect([closed(greedy), closed(greedy.slice(-98)), closed(others)]).toEqual([98, 98, 0]);
});

test.each([
  [1, BUDGET / 2, false],
  [1, BUDGET / 2 + 1, true],
  [40, BUDGET / 64, false],
  [40, BUDGET / 64 + 1, true],
])("beside %i connections of %i bytes, their own host is admitted: %s", (count, bytes, isAdmitted) => {
  crowd(count, "proxy", bytes);
  crowd(Math.ceil((BUDGET - count * bytes) / ORDINARY), "proxy");
  expect(memory.admitConnection("proxy")).toBe(isAdmitted);
});

test("a greedy connection is closed before the newer ones of its host", () => {
  const [greedy, others] = [connect("proxy", BUDGET), crowd(97, "proxy")];
  expect([greedy.isClosed, closed(others)]).toEqual([true, 0]);
});

test("connections that have not finished their setup in 5 s make room for newcomers, oldest first", () => {
  const accounts = crowd(672, "proxy");
  for (const account of accounts.slice(100)) memory.connections.markUnfinished(account);
  clock.advance(STALL_MS - POLL_MS);
  expect(memory.admitConnection("proxy")).toBe(false);
  clock.advance(POLL_MS);
  expect([memory.admitConnection("proxy"), closed(accounts), accounts[100]?.isClosed]).toEqual([true, 1, true]);
});

test("beside a greedy host, no newcomer closes another host's slow handshake", () => {
  crowd(672, "greedy");
  const slow = connect("slow");
  memory.connections.markUnfinished(slow);
  clock.advance(STALL_MS);
  expect([memory.admitConnection("new"), memory.admitConnection("greedy"), slow.isClosed]).toEqual([
    true,
    false,
    false,
  ]);
});

test.each([
  [MAX_INPUT / 4, true],
  [MAX_INPUT / 4 + 100, false],
])("with handshakes of %i bytes at the limit, a busy client is closed: %s", (bytes, isClosed) => {
  const controller = connect("controller");
  for (const account of crowd(100)) {
    memory.connections.markUnfinished(account);
    account.charge(bytes / 100);
  }
  controller.charge(MAX_INPUT - bytes + 1);
  expect(controller.isClosed).toBe(isClosed);
});

test("a full budget has some room for the member's own machine and the operator's latest addresses", () => {
  memory = new ClientMemory(() => ({ ...UNLIMITED, connectionBytes: 100 * ADMIN_HOST_BYTES }), clock);
  crowd(100, undefined, ADMIN_HOST_BYTES);
  const operators = Array.from({ length: MAX_ADMIN_HOSTS + 1 }, (_, index) => `operator ${String(index)}`);
  for (const host of operators) memory.connections.keepRoomFor(host);
  expect(["127.0.0.1", "new", ...operators].filter((host) => !memory.admitConnection(host))).toEqual([
    "new",
    "operator 0",
  ]);
  const account = connect("operator 1", ADMIN_HOST_BYTES - 1);
  expect(memory.admitConnection("operator 1")).toBe(true);
  account.chargeStanding(1);
  expect(memory.admitConnection("operator 1")).toBe(false);
});
