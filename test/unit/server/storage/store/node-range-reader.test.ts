import { openSync, closeSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { NodeRangeReader } from "#/server/storage/store/node-range-reader.ts";
import { ReadThread } from "#/server/storage/store/read-thread.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";

const CONTENT = Uint8Array.from({ length: 100_000 }, (_, index) => (index * 7) % 251);

function writeSample(): string {
  const path = join(tempFolder(), "sample");
  writeFileSync(path, CONTENT);
  return path;
}

function rangesOf(path: string, count: number) {
  return Array.from({ length: count }, (_, index) => ({ path, position: 97_000 - index * 900, length: 100 + index }));
}

const contentOf = ({ position, length }) => CONTENT.slice(position, position + length);

function createReader(usesThread: boolean): NodeRangeReader {
  const reader = new NodeRangeReader({ usesThread });
  onTestFinished(() => reader.close());
  return reader;
}

test.each([1, 3, 100])("a batch of %i ranges is returned in order, and ends with its file", async (count) => {
  const path = writeSample();
  const ranges = [...rangesOf(path, count), { path, position: 99_990, length: 50 }];
  expect(await createReader(false).read(ranges)).toEqual(ranges.map(contentOf));
});

test("the thread pool completes a batch that the read thread has left unfinished", async () => {
  const path = writeSample();
  const read = vi.spyOn(ReadThread.prototype, "read");
  onTestFinished(() => read.mockRestore());
  const reader = createReader(true);
  const ranges = [...rangesOf(path, 2), { path, position: 99_990, length: 50 }, ...rangesOf(path, 20)];
  const counts: number[] = [];
  read.mockImplementationOnce(async (batch) => {
    counts.push(batch.length);
    return batch.slice(0, 2).map(contentOf);
  });
  expect(await reader.read(ranges)).toEqual(ranges.map(contentOf));
  expect(counts).toEqual([ranges.length]);
});

test("the read thread returns cached ranges up to the first short read, and starts again after a stop", async () => {
  const path = writeSample();
  const descriptor = openSync(path, "r");
  const thread = new ReadThread();
  onTestFinished(() => thread.stop().then(() => closeSync(descriptor)));
  const whole = rangesOf(path, 5);
  const ranges = [...whole, { path, position: 99_990, length: 50 }, ...whole].map((range) => ({
    ...range,
    descriptor,
  }));
  for (let start = 0; start < 2; start++) {
    await expect.poll(() => thread.read(ranges), { timeout: 20_000 }).toEqual(whole.map(contentOf));
    await thread.stop();
  }
});

test("a file stays open until it is closed, and an error names it", async () => {
  const path = writeSample();
  const reader = createReader(false);
  const ranges = rangesOf(path, 1);
  await reader.read(ranges);
  rmSync(path);
  expect(await reader.read(ranges)).toEqual(ranges.map(contentOf));
  await reader.closeFile(path);
  await expect(reader.read(ranges)).rejects.toThrow(`open ${path}: ENOENT`);
});

test("closing waits for the reads in progress, and refuses later ones", async () => {
  const ranges = rangesOf(writeSample(), 100);
  const reader = createReader(true);
  const reading = reader.read(ranges);
  await reader.close();
  expect(await reading).toEqual(ranges.map(contentOf));
  await expect(reader.read(ranges)).rejects.toThrow("the store is closed");
});
