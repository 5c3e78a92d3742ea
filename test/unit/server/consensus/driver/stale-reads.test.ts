import { expect, test } from "vitest";
import { ReadBarrier } from "#/server/consensus/driver/read-barrier.ts";
import { AppliedIndex } from "#/server/member/tasks/applied-index.ts";
import { ManualClock } from "#/test/support/time/manual-clock.ts";

const settle = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

/** A barrier on a member that has applied index 5. */
function setUp() {
  const applied = new AppliedIndex(5);
  const requests: Uint8Array[] = [];
  const released: string[] = [];
  const barrier = new ReadBarrier({
    applied,
    clock: new ManualClock(),
    requestReadIndex: (context) => void requests.push(context),
    nextId: () => BigInt(requests.length),
    timeoutMs: 2000,
  });
  return {
    applied,
    released,
    read: (name: string) => {
      void barrier.wait().then(() => released.push(name));
      return settle();
    },
    respond: (request: number, index: number) => {
      barrier.onReadState(requests[request]!, index);
      return settle();
    },
  };
}

test("a second response to an earlier request does not release a later read", async () => {
  const { read, respond, released } = setUp();
  await read("earlier");
  await respond(0, 5);
  await read("later");
  await respond(0, 5);
  expect(released).toEqual(["earlier"]);
  await respond(1, 5);
  expect(released).toEqual(["earlier", "later"]);
});

test("a read waits for a single entry that is not applied yet", async () => {
  const { applied, read, respond, released } = setUp();
  await read("read");
  await respond(0, 6);
  expect(released).toEqual([]);
  applied.advanceTo(6);
  await settle();
  expect(released).toEqual(["read"]);
});
