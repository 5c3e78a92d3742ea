import { expect, test } from "vitest";
import { seededRandom } from "#/server/lib/base/prng.ts";
import { SimulatedProcess } from "./simulated-process.ts";
import { VirtualTime } from "./virtual-time.ts";

function setUp() {
  const time = new VirtualTime();
  const skew = { rate: 1, unixOffsetMs: 0 };
  const process = new SimulatedProcess({ time, skew, random: seededRandom(1), diesAt: () => false });
  const executed: string[] = [];
  const submit = (label: string): void => {
    process.run(() => executed.push(`${label} at ${String(time.nowMs)}`));
  };
  return { process, executed, submit, advanceTo: (untilMs: number) => time.run(untilMs, () => undefined) };
}

test("tasks that arrive during a pause run in order when it ends, even if the pause is extended", async () => {
  const { process, executed, submit, advanceTo } = setUp();
  process.pause(100);
  submit("a message");
  await advanceTo(50);
  process.pause(250);
  submit("a later one");
  await advanceTo(299);
  expect(executed).toEqual([]);
  await advanceTo(300);
  expect(executed).toEqual(["a message at 300", "a later one at 300"]);
});

test("resuming early runs the queued tasks immediately, ahead of new ones", async () => {
  const { process, executed, submit, advanceTo } = setUp();
  process.pause(1000);
  submit("a message");
  await advanceTo(100);
  process.resume();
  submit("a later one");
  await advanceTo(101);
  expect(executed).toEqual(["a message at 100", "a later one at 100"]);
});
