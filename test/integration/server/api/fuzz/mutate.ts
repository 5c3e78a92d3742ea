import { concatBytes } from "#/server/lib/base/bytes.ts";
import type { Random } from "#/server/lib/base/prng.ts";

/** Boundary values for lengths, counts and signs, which decoders often mishandle. */
const BOUNDARY_VALUES = [
  "00",
  "01",
  "7f",
  "80",
  "ff",
  "ffffffff",
  "7fffffff",
  "80000000",
  "ffffffffffffffff7f",
  "8080808080808080808001",
];
/** The maximum number of changes to one input. */
const MAX_CHANGES = 4;

type Change = (bytes: Uint8Array, random: Random) => Uint8Array;

const flipBit: Change = (bytes, random) => {
  const changed = bytes.slice();
  const offset = random.below(Math.max(1, bytes.length));
  changed[offset] = (changed[offset] ?? 0) ^ (1 << random.below(8));
  return changed;
};
const setByte: Change = (bytes, random) => {
  const changed = bytes.slice();
  changed[random.below(Math.max(1, bytes.length))] = random.below(256);
  return changed;
};
const insert: Change = (bytes, random) => {
  const offset = random.below(bytes.length + 1);
  const piece = Uint8Array.from({ length: 1 + random.below(8) }, () => random.below(256));
  return concatBytes([bytes.subarray(0, offset), piece, bytes.subarray(offset)]);
};
const insertBoundaryValue: Change = (bytes, random) => {
  const offset = random.below(bytes.length + 1);
  const piece = Buffer.from(BOUNDARY_VALUES[random.below(BOUNDARY_VALUES.length)] ?? "", "hex");
  return concatBytes([bytes.subarray(0, offset), piece, bytes.subarray(offset + random.below(2) * piece.length)]);
};
const truncate: Change = (bytes, random) => bytes.slice(0, random.below(bytes.length + 1));
const drop: Change = (bytes, random) => {
  const offset = random.below(bytes.length + 1);
  return concatBytes([bytes.subarray(0, offset), bytes.subarray(offset + 1 + random.below(8))]);
};
const repeat: Change = (bytes, random) => {
  const from = random.below(bytes.length + 1);
  const piece = bytes.subarray(from, from + 1 + random.below(16));
  return concatBytes([
    bytes.subarray(0, from),
    ...Array.from({ length: 1 + random.below(20) }, () => piece),
    bytes.subarray(from),
  ]);
};

const CHANGES: readonly Change[] = [flipBit, setByte, insert, insertBoundaryValue, truncate, drop, repeat];

/** Applies one to four seeded random changes to a valid input. The result may still be valid. */
export function mutate(bytes: Uint8Array, random: Random): Uint8Array {
  let changed = bytes;
  for (let remaining = 1 + random.below(MAX_CHANGES); remaining > 0; remaining--) {
    const change = CHANGES[random.below(CHANGES.length)];
    if (change) changed = change(changed, random);
  }
  return changed;
}
