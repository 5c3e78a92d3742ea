import { Readable } from "node:stream";
import { expect, test } from "vitest";
import type { CallAccount } from "#/server/lib/memory/call-account.ts";
import { splitJsonStream } from "#/server/api/gateway/split-json-stream.ts";

/**
 * Splits text, which arrives in `pieces`, into JSON values. The splitter charges the memory that it holds to the call,
 * so that the server can limit the memory of its clients. Returns the number of values, the bytes that remain charged,
 * and the number of event-loop iterations used.
 */
async function read(pieces: readonly string[]): Promise<{ values: number; chargedBytes: number; iterations: number }> {
  let [chargedBytes, iterations] = [0, 0];
  const memory = { charge: (bytes: number) => void (chargedBytes += bytes) } as CallAccount;
  let iterationCounter = setImmediate(function count() {
    iterations++;
    iterationCounter = setImmediate(count);
  });
  const values = await Readable.from(splitJsonStream(Readable.from(pieces), 1_000_000, memory)).toArray();
  clearImmediate(iterationCounter);
  return { values: values.length, chargedBytes, iterations };
}

test("the call stays charged for the length of the longest piece, even if the JSON value in that piece is short", async () => {
  const pieces = ["{}".padEnd(100_000), ...Array.from({ length: 1000 }, () => "{}")];
  expect(await read(pieces)).toMatchObject({ values: 1001, chargedBytes: 100_000 });
});

test("charges two bytes per character if a value contains a non-ASCII character", async () => {
  expect((await read(['"'.padEnd(100_000), "€", '"'])).chargedBytes).toBeGreaterThan(200_000);
});

test("charges the overhead of each string when a value arrives one character at a time", async () => {
  expect((await read(["[", ...Array.from({ length: 10_000 }, () => " "), "]"])).chargedBytes).toBeGreaterThan(320_000);
});

test("scans a long piece over many event-loop iterations", async () => {
  const { values, iterations } = await read([`[${'""'.repeat(1_000_000)}]`]);
  expect(values).toBe(1);
  expect(iterations).toBeGreaterThan(50);
});
