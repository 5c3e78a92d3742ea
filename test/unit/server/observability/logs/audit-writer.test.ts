import { expect, test } from "vitest";
import { AuditWriter, MAX_QUEUED_AUDIT_BYTES } from "#/server/observability/logs/audit-writer.ts";
import { ManualClock } from "#/test/support/time/manual-clock.ts";

/** A writer whose output accepts `output.capacity` more bytes. Beyond them it is full, or fails with `output.error`. */
function writerWithOutput() {
  const clock = new ManualClock();
  const logged: string[] = [];
  const output = {
    text: "",
    writes: 0,
    capacity: Infinity,
    error: undefined as Error | undefined,
    followRotation: async () => undefined,
    async write(bytes: Buffer) {
      const count = Math.min(bytes.length, output.capacity);
      if (count === 0 && output.error) throw output.error;
      output.writes++;
      output.capacity -= count;
      output.text += bytes.toString("utf8", 0, count);
      return count;
    },
  };
  const log = (message: string) => void logged.push(message);
  const logger = { debug: log, info: log, warn: log, error: log };
  const writer = new AuditWriter({ output, clock, logger, droppedLine: (count) => `dropped ${count}\n` });
  const advance = async (ms: number) => {
    for (let passedMs = 0; passedMs < ms; passedMs += 50) {
      clock.advance(50);
      await new Promise(setImmediate);
    }
  };
  return { writer, output, logged, advance };
}

test("lines share one write, and a flush waits for it", async () => {
  const { writer, output, advance } = writerWithOutput();
  for (const line of ["a\n", "é\n"]) writer.write(line);
  const flushed = writer.flush().then(() => output.text);
  await advance(100);
  expect([await flushed, output.writes]).toEqual(["a\né\n", 1]);
});

test("a full pipe drops the lines beyond the queue, and the stream reports them once it has drained", async () => {
  const { writer, output, logged, advance } = writerWithOutput();
  const line = `${"x".repeat(9999)}\n`;
  const count = (3 * MAX_QUEUED_AUDIT_BYTES) / 8192;
  output.capacity = 15_000;
  for (let n = 0; n < count; n++) writer.write(line);
  await advance(500);
  expect(writer.droppedLines).toBeGreaterThan(0);
  expect(logged).toEqual([expect.stringContaining("lines are dropped")]);
  output.capacity = Infinity;
  await advance(500);
  expect(output.text === `${line.repeat(count - writer.droppedLines)}dropped ${writer.droppedLines}\n`).toBe(true);
  expect([writer.lines, logged.length]).toEqual([count, 2]);
});

test("a full disk drops the unwritten lines, logs one error, and ends the cut line before the next one", async () => {
  const { writer, output, logged, advance } = writerWithOutput();
  Object.assign(output, { capacity: 6, error: new Error("ENOSPC") });
  for (const line of ["one\n", "two\n", "three\n"]) writer.write(line);
  await advance(500);
  writer.write("four\n");
  await advance(500);
  expect([writer.droppedLines, logged]).toEqual([3, [expect.stringContaining("cannot write the audit log")]]);
  output.capacity = Infinity;
  await advance(500);
  expect(output.text).toBe("one\ntw\ndropped 3\n");
});

test("a flush gives up on a reader that stays blocked", async () => {
  const { writer, output, logged, advance } = writerWithOutput();
  output.capacity = 0;
  writer.write("one\n");
  await Promise.all([writer.flush(), advance(2000)]);
  expect(logged).toEqual([expect.stringContaining("the last audit lines are lost")]);
});
