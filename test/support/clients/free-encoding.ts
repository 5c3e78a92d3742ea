import { ScalarType, type DescField, type DescMessage, type Message } from "@bufbuild/protobuf";
import { reflect, type ReflectList, type ReflectMessage } from "@bufbuild/protobuf/reflect";
import { must } from "#/server/lib/base/assert.ts";
import type { Random } from "#/server/lib/base/prng.ts";

/** The ways in which a valid protobuf encoding can differ from the one that Go writes, without a change of meaning. */
export const LIBERTIES = ["defaults", "unknown", "repeated", "reordered", "padded"] as const;
export type Liberty = (typeof LIBERTIES)[number];

const [VARINT, FIXED64, BYTES, GROUP_START, GROUP_END, FIXED32] = [0, 1, 2, 3, 4, 5];
/** No message of the API has this field. */
const UNKNOWN_FIELD = 77;
const MAX_VARINT_BYTES = 10;
/** The longest encoding of a tag or a length. */
const MAX_32_BIT_BYTES = 5;

/**
 * Encodes a message as another protobuf library might:
 *
 * - `defaults` writes the fields that are zero or empty.
 * - `unknown` adds fields of every wire type.
 * - `repeated` writes a value that a later one overrides, and splits a nested message into two parts.
 * - `reordered` shuffles the fields.
 * - `padded` makes varints longer than necessary, and writes a true boolean as any number.
 */
export function encodeFreely(
  type: DescMessage,
  message: Message,
  liberties: readonly Liberty[],
  random: Random,
): Buffer {
  return Buffer.concat(new FreeEncoder(liberties, random).fields(reflect(type, message)));
}

class FreeEncoder {
  readonly #liberties: readonly Liberty[];
  readonly #random: Random;

  constructor(liberties: readonly Liberty[], random: Random) {
    this.#liberties = liberties;
    this.#random = random;
  }

  /** Returns the encoded fields. The occurrences of one field or oneof keep their order, because it has a meaning. */
  fields(message: ReflectMessage): Buffer[] {
    const groups = message.sortedFields.map((field) => this.#occurrences(message, field));
    if (this.#takes("unknown")) groups.push([this.#unknownField()]);
    if (!this.#liberties.includes("reordered")) return groups.flat();
    const order = groups.flatMap((group) => group.map(() => ({ group, rank: this.#random.below(2 ** 30) })));
    return order.toSorted((a, b) => a.rank - b.rank).map(({ group }) => must(group.shift()));
  }

  #occurrences(message: ReflectMessage, field: DescField): Buffer[] {
    const value: unknown = message.get(field);
    if (field.fieldKind === "list") return Array.from(value as ReflectList, (item) => this.#field(field, item));
    if (!message.isSet(field) && (field.oneof || field.message)) return [];
    if (!this.#takes("repeated"))
      return message.isSet(field) || this.#liberties.includes("defaults") ? [this.#field(field, value)] : [];
    if (field.message && !field.oneof) {
      const parts = this.fields(value as ReflectMessage);
      const first = parts.splice(0, this.#random.below(parts.length + 1));
      return [first, parts].map((part) => this.#delimited(field.number, Buffer.concat(part)));
    }
    // Libraries disagree on whether two values of the same member of a oneof are merged, so this takes another member.
    const overridden = field.oneof?.fields.find((other) => other !== field) ?? field;
    return [this.#field(overridden, sampleValue(overridden)), this.#field(field, value)];
  }

  #field({ number, message }: DescField, value: unknown): Buffer {
    if (message) return this.#delimited(number, Buffer.concat(this.fields(value as ReflectMessage)));
    if (typeof value === "string" || value instanceof Uint8Array) return this.#delimited(number, Buffer.from(value));
    const integer = value === true && this.#takes("padded") ? 1n << 40n : BigInt(value as bigint | number | boolean);
    return Buffer.concat([this.#tag(number, VARINT), this.#varint(integer, MAX_VARINT_BYTES)]);
  }

  #unknownField(): Buffer {
    const tag = (wireType: number): Buffer => this.#tag(UNKNOWN_FIELD, wireType);
    const choices = [
      [tag(VARINT), Buffer.of(1)],
      [tag(FIXED64), Buffer.alloc(8, 1)],
      [tag(FIXED32), Buffer.alloc(4, 1)],
      [this.#delimited(UNKNOWN_FIELD, Buffer.from("unknown"))],
      [tag(GROUP_START), this.#delimited(2, Buffer.of(0)), tag(GROUP_END)],
    ];
    return Buffer.concat(must(choices[this.#random.below(choices.length)]));
  }

  #delimited(number: number, content: Buffer): Buffer {
    return Buffer.concat([this.#tag(number, BYTES), this.#varint(BigInt(content.length), MAX_32_BIT_BYTES), content]);
  }

  #tag(number: number, wireType: number): Buffer {
    return this.#varint(BigInt(number * 8 + wireType), MAX_32_BIT_BYTES);
  }

  #varint(value: bigint, maxBytes: number): Buffer {
    const minBytes = this.#takes("padded") ? 1 + this.#random.below(maxBytes) : 1;
    const digits: number[] = [];
    for (let rest = BigInt.asUintN(64, value); rest > 0n || digits.length < minBytes; rest >>= 7n)
      digits.push(Number(rest & 0x7fn));
    return Buffer.from(digits.map((digit, index) => (index < digits.length - 1 ? digit | 0x80 : digit)));
  }

  #takes(liberty: Liberty): boolean {
    return this.#liberties.includes(liberty) && this.#random.below(2) === 0;
  }
}

/** Returns a value that would change the request's effect if it were not overridden. */
function sampleValue({ message, scalar }: DescField): unknown {
  if (message) return reflect(message);
  return scalar === ScalarType.STRING || scalar === ScalarType.BYTES ? "\0" : 1;
}
