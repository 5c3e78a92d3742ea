import { setImmediate as nextIteration } from "node:timers/promises";
import { expect, test } from "vitest";
import type { Remote } from "#/server/api/proxy/tcp/remote-picker.ts";
import { LOOKUP_WAIT_MS, RemoteResolver, RESOLVE_EVERY_MS } from "#/server/api/proxy/tcp/remote-resolver.ts";
import { ManualClock } from "#/test/support/time/manual-clock.ts";

/** A name's addresses, the code of its lookup's error, or a lookup that never ends. */
type Records = Record<string, readonly string[] | "ENOTFOUND" | "EAI_AGAIN" | "hangs">;

const remote = (host: string): Remote => ({ host, port: 2379, priority: 1, weight: 2 });

async function resolving(records: Records, serving = new Set<string>()) {
  const clock = new ManualClock();
  const state = {
    resolved: [] as readonly Remote[],
    lookups: [] as string[],
    lines: [] as string[],
    isReplaced: false,
  };
  const log = (message: string): void => void state.lines.push(message);
  const resolver = new RemoteResolver({
    clock,
    logger: { debug: log, info: log, warn: log, error: log },
    onChange: (resolved) => (state.resolved = resolved),
    isServing: ({ host }) => serving.has(host),
    lookUp: async (host) => {
      state.lookups.push(host);
      const record = records[host]!;
      if (record === "hangs") return await new Promise(() => {});
      if (typeof record === "string") throw Object.assign(new Error(record), { code: record });
      return record.map((address) => ({ address }));
    },
  });
  void resolver.replace(Object.keys(records).map(remote)).then(() => (state.isReplaced = true));
  await nextIteration();
  const hostsAfter = async (delayMs: number): Promise<string[]> => {
    clock.advance(delayMs);
    await nextIteration();
    return state.resolved.map(({ host }) => host);
  };
  return { state, hostsAfter };
}

test("each address of a name becomes a remote with the name's port, priority and weight", async () => {
  const { state } = await resolving({ a: ["10.0.0.2", "10.0.0.1"], b: "ENOTFOUND" });
  expect(state.resolved).toEqual([remote("10.0.0.1"), remote("10.0.0.2")]);
  expect(state.isReplaced).toBe(true);
});

test("a new address is found by the next lookup", async () => {
  const records: Records = { a: ["10.0.0.1"], b: "ENOTFOUND" };
  const { hostsAfter } = await resolving(records);
  Object.assign(records, { a: ["10.0.0.2"], b: ["10.0.0.3"] });
  expect(await hostsAfter(RESOLVE_EVERY_MS - 1)).toEqual(["10.0.0.1"]);
  expect(await hostsAfter(1)).toEqual(["10.0.0.2", "10.0.0.3"]);
});

test("a name loses its addresses if it is gone, but not if the name server fails, and each is logged once", async () => {
  const records: Records = { a: ["10.0.0.1"], b: ["10.0.0.2"] };
  const { state, hostsAfter } = await resolving(records);
  Object.assign(records, { a: "ENOTFOUND", b: "EAI_AGAIN" });
  for (let count = 0; count < 3; count++) expect(await hostsAfter(RESOLVE_EVERY_MS)).toEqual(["10.0.0.2"]);
  expect(state.lines.slice(2)).toEqual(["failed to resolve endpoint host", "failed to resolve endpoint host"]);
});

test("a name that seems gone keeps an address for as long as that serves", async () => {
  const [records, serving]: [Records, Set<string>] = [{ a: ["10.0.0.1", "10.0.0.2"] }, new Set(["10.0.0.2"])];
  const { hostsAfter } = await resolving(records, serving);
  records["a"] = "ENOTFOUND";
  expect(await hostsAfter(RESOLVE_EVERY_MS)).toEqual(["10.0.0.2"]);
  serving.clear();
  expect(await hostsAfter(RESOLVE_EVERY_MS)).toEqual([]);
});

test("a lookup that hangs is not repeated, and delays no other name", async () => {
  const records: Records = { a: ["10.0.0.1"], b: ["10.0.0.2"] };
  const { state, hostsAfter } = await resolving(records);
  records["a"] = "hangs";
  await hostsAfter(RESOLVE_EVERY_MS);
  records["b"] = ["10.0.0.3"];
  expect(await hostsAfter(RESOLVE_EVERY_MS)).toEqual(["10.0.0.1", "10.0.0.3"]);
  expect(state.lookups).toEqual(["a", "b", "a", "b", "b"]);
});

test("a new list does not wait long for a lookup that hangs", async () => {
  const { state, hostsAfter } = await resolving({ a: "hangs", b: ["10.0.0.2"] });
  await hostsAfter(LOOKUP_WAIT_MS - 1);
  expect(state.isReplaced).toBe(false);
  expect(await hostsAfter(1)).toEqual(["10.0.0.2"]);
  expect(state.isReplaced).toBe(true);
});
