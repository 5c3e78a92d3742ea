import * as fc from "fast-check";
import { expect, test } from "vitest";
import { concatBytes } from "#/server/lib/base/bytes.ts";
import { FrameType, MAX_FRAME_BYTES } from "#/server/api/http2/frame.ts";
import { Output } from "#/server/api/http2/output.ts";

interface Frame {
  readonly type: number;
  readonly stream: number;
  readonly payload: Uint8Array;
}

function parseFrames(parts: readonly Uint8Array[]): readonly Frame[] {
  const bytes = Buffer.from(concatBytes(parts));
  const frames: Frame[] = [];
  for (let offset = 0; offset < bytes.length;) {
    const length = bytes.readUIntBE(offset, 3);
    const payload = bytes.subarray(offset + 9, offset + 9 + length);
    frames.push({ type: bytes.readUInt8(offset + 3), stream: bytes.readUInt32BE(offset + 5), payload });
    offset += 9 + length;
  }
  return frames;
}

test("merges consecutive small chunks of a stream into one frame", () => {
  const output = new Output();
  for (const part of [1, 2, 3]) output.data(1, Uint8Array.of(part));
  output.data(3, Uint8Array.of(4));
  output.data(1, Uint8Array.of(5));
  const frames = parseFrames(output.take());
  expect(frames.map(({ stream, payload }) => [stream, ...payload])).toEqual([
    [1, 1, 2, 3],
    [3, 4],
    [1, 5],
  ]);
});

test("for any sequence of writes and flushes, each stream's bytes arrive complete, in order and within the frame size limit", async () => {
  const size = fc.oneof(fc.nat(20), fc.constantFrom(0, 4095, 4096, 4097, MAX_FRAME_BYTES), fc.nat(MAX_FRAME_BYTES));
  const step = fc.oneof(
    { weight: 8, arbitrary: fc.record({ stream: fc.constantFrom(1, 3), size }) },
    { weight: 1, arbitrary: fc.constant("window" as const) },
    { weight: 1, arbitrary: fc.constant("take" as const) },
  );
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 40 }), (steps) => {
      const output = new Output();
      const taken: Uint8Array[] = [];
      const written = new Map<number, Uint8Array[]>([
        [1, []],
        [3, []],
      ]);
      let windows = 0;
      const take = (): void => {
        const { length } = output;
        const parts = output.take();
        expect(parts.reduce((sum, part) => sum + part.length, 0)).toBe(length);
        taken.push(...parts);
      };
      for (const [index, next] of steps.entries()) {
        if (next === "take") take();
        else if (next === "window") {
          output.uint32Frame(FrameType.WINDOW_UPDATE, 1, 7);
          windows++;
        } else {
          const bytes = new Uint8Array(next.size).fill(index);
          output.data(next.stream, bytes);
          written.get(next.stream)?.push(bytes);
        }
      }
      take();
      const frames = parseFrames(taken);
      expect(frames.filter(({ type }) => type === FrameType.WINDOW_UPDATE)).toHaveLength(windows);
      for (const [stream, parts] of written) {
        const data = frames.filter((frame) => frame.type === FrameType.DATA && frame.stream === stream);
        expect(data.every(({ payload }) => payload.length <= MAX_FRAME_BYTES)).toBe(true);
        const found = Buffer.from(concatBytes(data.map(({ payload }) => payload)));
        expect(found.equals(Buffer.from(concatBytes(parts)))).toBe(true);
      }
    }),
  );
});
