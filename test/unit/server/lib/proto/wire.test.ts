import * as fc from "fast-check";
import { expect, test } from "vitest";
import { WireError } from "#/server/lib/proto/wire-error.ts";
import { bigVarintSize, varintSize, WireReader, WireWriter } from "#/server/lib/proto/wire.ts";

const anyNumber = fc.oneof(fc.maxSafeNat(), fc.nat(), fc.nat(300));
const anyUint64 = fc.bigInt({ min: 0n, max: 2n ** 64n - 1n });

/** Encodes a varint by its definition: seven bits at a time, lowest bits first. */
function referenceVarint(value: bigint): number[] {
  const bytes: number[] = [];
  for (let rest = value; ; rest >>= 7n) {
    if (rest < 128n) return [...bytes, Number(rest)];
    bytes.push(Number(rest & 127n) | 128);
  }
}

test("numbers round-trip as varints of the computed size", async () => {
  await fc.assert(
    fc.property(anyNumber, (value) => {
      const writer = new WireWriter(new Uint8Array(varintSize(value)));
      writer.varint(value);
      expect([...writer.buffer]).toEqual(referenceVarint(BigInt(value)));
      expect(new WireReader(writer.buffer).varint()).toBe(value);
      expect(new WireReader(writer.buffer).bigVarint()).toBe(BigInt(value));
    }),
  );
});

test.each([0, 127, 128, 2 ** 31 - 1, 2 ** 31, 2 ** 32, 2 ** 35 - 1, 2 ** 49, Number.MAX_SAFE_INTEGER])(
  "the number %d round-trips",
  (value) => {
    const writer = new WireWriter(new Uint8Array(varintSize(value)));
    writer.varint(value);
    expect([...writer.buffer]).toEqual(referenceVarint(BigInt(value)));
    expect(new WireReader(writer.buffer).varint()).toBe(value);
  },
);

test("IDs round-trip as varints of the computed size", async () => {
  await fc.assert(
    fc.property(fc.oneof(anyUint64, fc.bigInt({ min: 0n, max: 2n ** 36n })), (value) => {
      const writer = new WireWriter(new Uint8Array(bigVarintSize(value)));
      writer.bigVarint(value);
      expect([...writer.buffer]).toEqual(referenceVarint(value));
      expect(new WireReader(writer.buffer).bigVarint()).toBe(value);
    }),
  );
});

test("a negative ID is written as its two's complement", () => {
  const writer = new WireWriter(new Uint8Array(bigVarintSize(-1n)));
  writer.bigVarint(-1n);
  expect([...writer.buffer]).toEqual(referenceVarint(2n ** 64n - 1n));
});

test.each([
  ["a truncated varint", [0x80]],
  ["a varint of eleven bytes", [...Array<number>(10).fill(0x80), 1]],
])("rejects %s", (_, bytes) => {
  expect(() => new WireReader(Uint8Array.from(bytes)).bigVarint()).toThrow(WireError);
});

test("rejects a counter of 2^53, which is not a safe integer", () => {
  const tooBig = Uint8Array.from(referenceVarint(2n ** 53n));
  expect(() => new WireReader(tooBig).varint()).toThrow("exceeds 2^53");
});

test("rejects a byte string that is longer than the remaining input, including in a nested message", () => {
  expect(() => new WireReader(Uint8Array.of(3, 1, 2)).bytes()).toThrow("truncated");
  const reader = new WireReader(Uint8Array.of(2, 2, 1, 1, 1));
  reader.enter();
  expect(() => reader.bytes()).toThrow("truncated");
});

test("writing a negative or unsafe counter violates an invariant", () => {
  expect(() => new WireWriter(new Uint8Array(10)).varint(-1)).toThrow("invariant");
  expect(() => new WireWriter(new Uint8Array(10)).varint(2 ** 53)).toThrow("invariant");
});
