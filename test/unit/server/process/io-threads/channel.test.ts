import { setImmediate as nextIteration } from "node:timers/promises";
import { MessageChannel } from "node:worker_threads";
import * as fc from "fast-check";
import { expect, test, vi } from "vitest";
import { Channel } from "#/server/process/io-threads/channel.ts";
import { allocateRing, Ring } from "#/server/process/io-threads/ring.ts";

/** Both ends of a channel on one thread. `received` has a line for each signal and message, and for each run of data. */
function connect(ringBytes: number, defer = setImmediate) {
  const [there, back, { port1, port2 }] = [allocateRing(ringBytes), allocateRing(ringBytes), new MessageChannel()];
  const received: string[] = [];
  const receiver = {
    allocate: (length) => Buffer.alloc(length),
    onData: (connection, bytes) => addData(received, connection, bytes),
    onSignal: (...values) => received.push(`signal ${values.join(" ")}`),
    onMessage: (message) => received.push(`message ${message}`),
  };
  const sender = new Channel({ incoming: back, outgoing: there, port: port1 }, receiver, defer);
  void new Channel({ incoming: there, outgoing: back, port: port2 }, receiver, setImmediate);
  return { sender, received, [Symbol.dispose]: () => port1.close() };
}

function addData(lines: string[], connection: number, bytes: Uint8Array): void {
  const start = `data ${connection} `;
  lines.push((lines.at(-1)?.startsWith(start) ? lines.pop() : start) + Buffer.from(bytes).toString("hex"));
}

const connection = fc.integer({ min: -2, max: 2 });
const action = fc.oneof(
  fc.record({
    connection,
    parts: fc.array(fc.uint8Array({ minLength: 1, maxLength: 1500, size: "max" }), { minLength: 1, maxLength: 4 }),
  }),
  fc.record({ connection, signal: fc.integer({ min: 1, max: 9 }), value: fc.integer() }),
  fc.record({ message: fc.nat() }),
  fc.constant({}),
);

test("data, signals and messages arrive complete and in one order, however small the ring is", async () => {
  const property = fc.property(fc.constantFrom(64, 1024, 8192), fc.array(action), async (ringBytes, actions) => {
    using link = connect(ringBytes);
    const expected: string[] = [];
    for (const each of actions) {
      if (each.parts) {
        const parts = each.parts.map((part) => part.slice());
        addData(expected, each.connection, Buffer.concat(parts));
        // A sender may reuse its buffers as soon as they are copied.
        const reuse = () => parts.map((part) => part.fill(0));
        if (link.sender.sendData(each.connection, parts, reuse)) reuse();
      } else if (each.signal) {
        expected.push(`signal ${each.connection} ${each.signal} ${each.value}`);
        link.sender.sendSignal(each.connection, each.signal, each.value);
      } else if (each.message === undefined) await nextIteration();
      else {
        expected.push(`message ${each.message}`);
        link.sender.sendMessage(each.message);
      }
    }
    link.sender.sendMessage("end");
    while (link.received.at(-1) !== "message end") await nextIteration();
    expect(link.received).toEqual([...expected, "message end"]);
  });
  await fc.assert(property);
});

test("a ring keeps working when its positions overflow 32 bits", () => {
  const ringBytes = 2 ** 20;
  const memory = allocateRing(ringBytes);
  const [writer, reader] = [new Ring(memory), new Ring(memory)];
  const length = ringBytes / 2 - 1000;
  let count = 0;
  for (let value = 0; value * length < 2 ** 32 + ringBytes; value++) {
    writer.fill(0, Uint8Array.of(value));
    writer.commit(1, 0, value, length);
    if (writer.freeBytes < length || writer.freeBytes > ringBytes - length) throw new Error(`record ${value}`);
    reader.read(
      1,
      () => new Uint8Array(1),
      (header, payload) => (count += Number(header.value === value && payload[0] === value % 256)),
    );
  }
  expect(count).toBe(Math.ceil((2 ** 32 + ringBytes) / length));
});

test("all records until the reader is woken share one wake-up", () => {
  const wakeUps = [];
  using link = connect(1024, (wake) => wakeUps.push(wake));
  for (const signal of [1, 2, 3]) link.sender.sendSignal(1, signal);
  expect(wakeUps).toHaveLength(1);
  wakeUps[0]();
  link.sender.sendSignal(1, 4);
  expect(wakeUps).toHaveLength(2);
});

test.each([
  [48, true],
  [49, false],
])(
  "%i bytes are copied at once into a ring of 64: %s, and otherwise their sender is told later",
  async (length, fits) => {
    using link = connect(64);
    const onCopied = vi.fn();
    expect(link.sender.sendData(1, [Buffer.alloc(length)], onCopied)).toBe(fits);
    link.sender.sendSignal(1, 1);
    while (link.received.length < 2) await nextIteration();
    expect(onCopied).toHaveBeenCalledTimes(fits ? 0 : 1);
  },
);

test("a ring's reader takes no more records than it asks for, and none that arrive meanwhile", () => {
  const memory = allocateRing(1024);
  const [writer, reader] = [new Ring(memory), new Ring(memory)];
  for (const value of [1, 2, 3]) writer.commit(1, 0, value, 0);
  const reads = [2, 10, 10].map((maxRecords) => {
    const values = [];
    reader.read(maxRecords, expect.unreachable, ({ value }) => {
      values.push(value);
      if (value === 3) writer.commit(1, 0, 4, 0);
    });
    return values;
  });
  expect(reads).toEqual([[1, 2], [3], [4]]);
});

test("a writer sleeps while the ring is full, and a reader while it is empty", async () => {
  const memory = allocateRing(64);
  const [writer, reader, woken] = [new Ring(memory), new Ring(memory), []];
  reader.whenReadable(() => woken.push("reader"));
  for (let round = 0; round < 3; round++) await nextIteration();
  expect(woken).toEqual([]);
  writer.commit(1, 0, 0, 32);
  writer.whenFree(() => woken.push("writer"));
  writer.wakeReader();
  await expect.poll(() => woken).toEqual(["reader"]);
  reader.read(
    1,
    (length) => Buffer.alloc(length),
    () => undefined,
  );
  await expect.poll(() => woken).toEqual(["reader", "writer"]);
});
