import * as fc from "fast-check";
import { expect, test } from "vitest";
import { jsonLines, LINE_BYTES_MAX } from "#/operator/kube/json-lines.ts";

async function* streamChunks(chunks: readonly Buffer[]): AsyncGenerator<Buffer> {
  yield* chunks;
}

async function read(chunks: readonly Buffer[]): Promise<readonly unknown[]> {
  const values: unknown[] = [];
  for await (const value of jsonLines(streamChunks(chunks))) values.push(value);
  return values;
}

/** Splits bytes into chunks at the given points, which may be in the middle of a character. */
function splitAt(bytes: Buffer, splitPoints: readonly number[]): readonly Buffer[] {
  const offsets = [
    0,
    ...splitPoints.map((point) => point % (bytes.length + 1)).toSorted((a, b) => a - b),
    bytes.length,
  ];
  return offsets.slice(1).map((end, index) => bytes.subarray(offsets[index], end));
}

test("parses the same values however the stream is split into chunks", async () => {
  const values = fc.array(fc.record({ type: fc.string(), object: fc.jsonValue() }), { maxLength: 8 });
  await fc.assert(
    fc.property(values, fc.array(fc.nat(), { maxLength: 12 }), async (expected, splitPoints) => {
      const bytes = Buffer.from(expected.map((value) => `${JSON.stringify(value)}\n`).join(""));
      const wire = expected.map((value) => JSON.parse(JSON.stringify(value)) as unknown);
      expect(await read(splitAt(bytes, splitPoints))).toEqual(wire);
    }),
  );
});

test("ignores blank lines and an incomplete last line", async () => {
  expect(await read([Buffer.from('{"a":1}\n\n  \n{"b":'), Buffer.from("2")])).toEqual([{ a: 1 }]);
});

test("rejects a line that is not JSON, and quotes its beginning", async () => {
  await expect(read([Buffer.from("<html>\n")])).rejects.toThrow("the watch sent a line that is not JSON: <html>");
});

test("rejects an endless line before it exhausts memory", async () => {
  const chunk = Buffer.alloc(1024 * 1024, "x");
  let yieldedBytes = 0;
  async function* endless(): AsyncGenerator<Buffer> {
    for (;;) {
      yieldedBytes += chunk.length;
      yield chunk;
    }
  }
  await expect(jsonLines(endless()).next()).rejects.toThrow(`a line longer than ${String(LINE_BYTES_MAX)} bytes`);
  expect(yieldedBytes).toBeLessThanOrEqual(LINE_BYTES_MAX + chunk.length);
});
