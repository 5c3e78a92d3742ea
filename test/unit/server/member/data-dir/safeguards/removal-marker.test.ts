import { expect, test } from "vitest";
import { NO_NODE } from "#/server/lib/base/ids.ts";
import { RemovalMarker } from "#/server/member/data-dir/safeguards/removal-marker.ts";
import { ManualClock } from "#/test/support/time/manual-clock.ts";
import { silentLogger } from "#/test/support/network/peer-member.ts";
import { SimulatedDisk } from "#/test/support/storage/simulated-disk.ts";

/**
 * A host whose data directory is used by successive processes, with a power cut before each start. The directory can
 * hold the removal marker, a file that lists the peers that reported this member as removed.
 */
class Machine {
  readonly clock = new ManualClock();
  #disk = new SimulatedDisk();

  async start(): Promise<RemovalMarker> {
    this.#disk = this.#disk.cutPower();
    await this.#disk.makeFolder("/member");
    await this.#disk.syncFolder("/");
    return RemovalMarker.read({ disk: this.#disk, memberFolder: "/member", clock: this.clock, logger: silentLogger });
  }

  /** Advances the clock and lets pending callbacks run. */
  async advance(ms: number): Promise<void> {
    this.clock.advance(ms);
    await new Promise(setImmediate);
  }

  async write(text: string): Promise<void> {
    const file = await this.#disk.open("/member/removed.json", "write");
    await file.write([Buffer.from(text)], 0);
    await file.datasync();
    await this.#disk.syncFolder("/member");
  }
}

async function machineWithMarker(): Promise<Machine> {
  const machine = new Machine();
  const marker = await machine.start();
  expect(marker.pastRemoval).toBeUndefined();
  await Promise.all([marker.recordRemoval([2n, 0xabcn]), marker.recordRemoval([3n])]);
  return machine;
}

test("the next start learns which peers reported the removal, and gets advice for the administrator", async () => {
  const { pastRemoval } = await (await machineWithMarker()).start();
  expect(pastRemoval?.reporters).toEqual([2n, 0xabcn]);
  expect(pastRemoval?.advice).toMatch(/--force-new-cluster, or delete \/member\/removed\.json/);
});

test("a stable leader clears the marker, but a short-lived one does not", async () => {
  const machine = await machineWithMarker();
  const marker = await machine.start();
  marker.onLeader(2n);
  await machine.advance(59_000);
  marker.onLeader(NO_NODE);
  await machine.advance(60_000);
  expect((await machine.start()).pastRemoval).toBeDefined();
  const afterRestart = await machine.start();
  afterRestart.onLeader(2n);
  await machine.advance(60_000);
  expect((await machine.start()).pastRemoval).toBeUndefined();
});

test("the marker of an exiting member stays, even if the member has a leader", async () => {
  const machine = await machineWithMarker();
  const marker = await machine.start();
  marker.onLeader(2n);
  await marker.recordRemoval([3n]);
  marker.onLeader(4n);
  await machine.advance(60_000);
  expect((await machine.start()).pastRemoval?.reporters).toEqual([3n]);
});

test.each(["", "{}", '{"claimants":["x"]}'])(
  "a damaged marker counts as a removal without reporters: %j",
  async (text) => {
    const machine = new Machine();
    await machine.start();
    await machine.write(text);
    expect((await machine.start()).pastRemoval?.reporters).toEqual([]);
  },
);

test("an unconfirmed removal report survives a power cut", async () => {
  const machine = new Machine();
  (await machine.start()).recordDispute({ unconfirmed: [2n], refuted: [] });
  await machine.advance(0);
  const afterRestart = await machine.start();
  expect([afterRestart.pastRemoval?.reporters, afterRestart.refuted]).toEqual([[2n], []]);
});

test("a peer whose removal report was disproved is remembered, and its unconfirmed report is cleared", async () => {
  const machine = new Machine();
  const marker = await machine.start();
  marker.recordDispute({ unconfirmed: [2n], refuted: [] });
  marker.recordDispute({ unconfirmed: [], refuted: [2n] });
  await marker.stop();
  const afterRestart = await machine.start();
  expect([afterRestart.pastRemoval, afterRestart.refuted]).toEqual([undefined, [2n]]);
  await afterRestart.clear();
  expect((await machine.start()).refuted).toEqual([]);
});

test("a disproved report does not clear the marker of an earlier process or of an exiting member", async () => {
  const machine = await machineWithMarker();
  const marker = await machine.start();
  marker.recordDispute({ unconfirmed: [], refuted: [5n] });
  await marker.stop();
  const afterRestart = await machine.start();
  expect([afterRestart.pastRemoval?.reporters, afterRestart.refuted]).toEqual([[2n, 0xabcn], [5n]]);
  await afterRestart.recordRemoval([3n]);
  afterRestart.recordDispute({ unconfirmed: [], refuted: [3n] });
  await afterRestart.stop();
  expect((await machine.start()).pastRemoval?.reporters).toEqual([3n]);
});

test("a report that cannot be written is logged, and does not block the next one", async () => {
  const [disk, warnings] = [new SimulatedDisk(), []];
  const logger = { ...silentLogger, warn: (...line) => warnings.push(line) };
  const options = { disk, memberFolder: "/", clock: new ManualClock(), logger };
  const marker = await RemovalMarker.read(options);
  disk.hook = () => Promise.reject(new Error("EIO"));
  marker.recordDispute({ unconfirmed: [2n], refuted: [] });
  await marker.stop();
  expect(warnings).toEqual([["failed to record the peers' reports of this member's removal", { error: "EIO" }]]);
  disk.hook = undefined;
  marker.recordDispute({ unconfirmed: [3n], refuted: [] });
  await marker.stop();
  expect((await RemovalMarker.read({ ...options, disk: disk.cutPower() })).pastRemoval?.reporters).toEqual([3n]);
});
