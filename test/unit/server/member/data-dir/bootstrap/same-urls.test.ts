import { expect, test } from "vitest";
import { sameUrlsByAddress } from "#/server/member/data-dir/bootstrap/same-urls.ts";
import { ManualClock } from "#/test/support/time/manual-clock.ts";
import { silentLogger as logger } from "#/test/support/network/peer-member.ts";

const ADDRESSES: Readonly<Record<string, string>> = {
  vm: "127.0.0.1",
  "127.0.0.1": "127.0.0.1",
  six: "::1",
  "::1": "::1",
};

async function resolveHost(host: string): Promise<string> {
  const address = ADDRESSES[host];
  if (address === undefined) throw new Error(`getaddrinfo ENOTFOUND ${host}`);
  return address;
}

/** Advances the clock one second at a time, and lets pending callbacks run after each step. */
async function advanceSeconds(clock: ManualClock, seconds: number): Promise<void> {
  for (let second = 0; second < seconds; second++) {
    await new Promise(setImmediate);
    clock.advance(1000);
  }
  await new Promise(setImmediate);
}

test.each([
  ["http://a:1", "http://a:1", true],
  ["http://a:1,http://b:1", "http://b:1,http://a:1", true],
  ["http://a:1,http://b:1", "http://a:1", false],
  ["http://vm:1", "http://127.0.0.1:1", true],
  ["http://VM:1", "http://localhost:1", true],
  ["http://six:1", "http://[::1]:1", true],
  ["http://[::0001]:1", "http://[::1]:1", true],
  ["http://[::0001]:1", "http://[::1]:2", false],
  ["http://vm:1", "http://127.0.0.1:2", false],
  ["http://vm:1", "https://127.0.0.1:1", false],
  ["http://vm:1/a", "http://127.0.0.1:1/b", false],
  ["http://vm:1", "http://six:1", false],
  ["http://vm:1,http://six:2", "http://[::1]:2,http://127.0.0.1:1", true],
  ["http://vm:1,http://six:2", "http://[::1]:1,http://127.0.0.1:2", false],
  ["unix://vm:1", "unix://127.0.0.1:1", false],
])("%s and %s resolve to the same endpoints: %s", async (a, b, isSame) => {
  const sameUrls = sameUrlsByAddress({ resolveHost, clock: new ManualClock(), logger });
  expect(await sameUrls(a.split(","), b.split(","))).toBe(isSame);
});

test("retries the lookup of a host name until it resolves", async () => {
  const clock = new ManualClock();
  let lookups = 0;
  const resolveLate = async (host: string): Promise<string> => {
    lookups += 1;
    return resolveHost(lookups < 4 ? "nobody" : host);
  };
  const isSame = sameUrlsByAddress({ resolveHost: resolveLate, clock, logger })(
    ["http://vm:1"],
    ["http://localhost:1"],
  );
  await advanceSeconds(clock, 3);
  expect(await isSame).toBe(true);
});

test.each([
  ["does not resolve", resolveHost],
  ["never gets a DNS response", () => new Promise<string>(() => {})],
])("a host name that %s counts as different after 30 s", async (_what, resolver) => {
  const clock = new ManualClock();
  const sameUrls = sameUrlsByAddress({ resolveHost: resolver, clock, logger });
  const results: boolean[] = [];
  void sameUrls(["http://nobody:1"], ["http://localhost:1"]).then((isSame) => results.push(isSame));
  await advanceSeconds(clock, 29);
  expect(results).toEqual([]);
  await advanceSeconds(clock, 2);
  expect(results).toEqual([false]);
});
