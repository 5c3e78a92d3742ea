import { expect, test } from "vitest";
import { seededRandom } from "#/server/lib/base/prng.ts";
import { RemotePicker, type Remote } from "#/server/api/proxy/tcp/remote-picker.ts";

const remote = (port: number, priority = 0, weight = 0): Remote => ({ host: "h", port, priority, weight });

function picks(picker: RemotePicker, count: number): (number | undefined)[] {
  return Array.from({ length: count }, () => picker.pick()?.port);
}

test("picks unweighted remotes round-robin and skips inactive ones until they are reactivated", () => {
  const remotes = [remote(1), remote(2), remote(3)];
  const picker = new RemotePicker(remotes, seededRandom(1));
  expect(picks(picker, 4)).toEqual([1, 2, 3, 1]);
  picker.deactivate(remotes[1]!);
  expect(new Set(picks(picker, 4))).toEqual(new Set([1, 3]));
  picker.activate(remotes[1]!);
  expect(new Set(picks(picker, 3))).toEqual(new Set([1, 2, 3]));
});

test("prefers the lowest priority value, and uses a higher one only when no other remote is active", () => {
  const remotes = [remote(1, 20), remote(2, 10), remote(3, 10)];
  const picker = new RemotePicker(remotes, seededRandom(1));
  expect(new Set(picks(picker, 6))).toEqual(new Set([2, 3]));
  picker.deactivate(remotes[1]!);
  picker.deactivate(remotes[2]!);
  expect(picks(picker, 2)).toEqual([1, 1]);
  expect(picker.inactive).toEqual([remotes[1], remotes[2]]);
  picker.deactivate(remotes[0]!);
  expect(picker.pick()).toBeUndefined();
});

test("picks remotes in proportion to their weights, and a remote with weight 0 about 1% of the time", () => {
  const picker = new RemotePicker([remote(1, 0, 30), remote(2, 0, 10), remote(3, 0, 0)], seededRandom(7));
  const all = picks(picker, 20_000);
  const share = (port: number): number => all.filter((picked) => picked === port).length / all.length;
  expect(share(1)).toBeCloseTo(0.99 * 0.75, 1);
  expect(share(2)).toBeCloseTo(0.99 * 0.25, 1);
  expect(share(3)).toBeGreaterThan(0.005);
  expect(share(3)).toBeLessThan(0.02);
});

test("after a replacement, a remote stays inactive only if it was listed throughout", () => {
  const picker = new RemotePicker([remote(1), remote(2)], seededRandom(1));
  expect([1, 1, 2, 3].map((port) => picker.deactivate(remote(port)))).toEqual([true, false, true, false]);
  picker.replace([remote(1), remote(3)]);
  picker.replace([remote(1), remote(2), remote(3)]);
  expect(picker.inactive).toEqual([remote(1)]);
});
