import * as fc from "fast-check";
import { expect, test } from "vitest";
import { byteString } from "#/server/lib/base/byte-string.ts";
import { HeaderDecoder } from "#/server/api/http2/header-decoder.ts";
import { frequentField, frequentFields, HeaderEncoder } from "#/server/api/http2/header-encoder.ts";
import { headerField, type HeaderField } from "#/server/api/http2/header-field.ts";
import { maxDecodedBytes, decodeHuffman } from "#/server/api/http2/huffman.ts";

const MAX_HEADER_LIST_BYTES = 64 * 1024;

function decode(decoder: HeaderDecoder, hex: string): string[] {
  const bytes = Buffer.from(hex.replaceAll(" ", ""), "hex");
  return decoder.decode(bytes, 0, bytes.length).fields.map(({ name, value }) => `${name}: ${value}`);
}

test("decodes the examples in RFC 7541, appendix C: literals, indexes, Huffman coding and table eviction", () => {
  const plain = new HeaderDecoder(MAX_HEADER_LIST_BYTES);
  const first = [":method: GET", ":scheme: http", ":path: /", ":authority: www.example.com"];
  expect(decode(plain, "8286 8441 0f77 7777 2e65 7861 6d70 6c65 2e63 6f6d")).toEqual(first);
  expect(decode(plain, "8286 84be 5808 6e6f 2d63 6163 6865")).toEqual([...first, "cache-control: no-cache"]);
  const third = [":method: GET", ":scheme: https", ":path: /index.html", ":authority: www.example.com"];
  expect(decode(plain, "8287 85bf 400a 6375 7374 6f6d 2d6b 6579 0c63 7573 746f 6d2d 7661 6c75 65")).toEqual([
    ...third,
    "custom-key: custom-value",
  ]);
  const huffman = new HeaderDecoder(MAX_HEADER_LIST_BYTES);
  expect(decode(huffman, "8286 8441 8cf1 e3c2 e5f2 3a6b a0ab 90f4 ff")).toEqual(first);
  expect(decode(huffman, "8286 84be 5886 a8eb 1064 9cbf")).toEqual([...first, "cache-control: no-cache"]);
  // Example C.6, after a table size update to 256.
  const small = new HeaderDecoder(MAX_HEADER_LIST_BYTES);
  decode(
    small,
    "3fe101 4882 6402 5885 aec3 771a 4b61 96d0 7abe 9410 54d4 44a8 2005 9504 0b81 66e0 82a6 2d1b ff6e 919d 29ad 1718 63c7 8f0b 97c8 e9ae 82ae 43d3",
  );
  expect(decode(small, "4883 640e ffc1 c0bf")).toEqual([
    ":status: 307",
    "cache-control: private",
    "date: Mon, 21 Oct 2013 20:13:21 GMT",
    "location: https://www.example.com",
  ]);
  expect(
    decode(
      small,
      "88c1 6196 d07a be94 1054 d444 a820 0595 040b 8166 e084 a62d 1bff c05a 839b d9ab 77ad 94e7 821d d7f2 e6c7 b335 dfdf cd5b 3960 d5af 2708 7f36 72c1 ab27 0fb5 291f 9587 3160 65c0 03ed 4ee5 b106 3d50 07",
    ).at(-1),
  ).toBe("set-cookie: foo=ASDJKHQKBZXOQWEOPIUAXQWEOIU; max-age=3600; version=1");
});

/** The bytes 0 to 255, Huffman-encoded by golang.org/x/net/http2/hpack. */
const ALL_BYTES =
  "ffc7fffd8fffffe2fffffe3fffffe4fffffe5fffffe6fffffe7fffffe8ffffeafffffff3fffffa7fffffabffffffdfffffebfffffecfffffedfffffeefffffefffffff0ffffff1ffffff2fffffffbfffffcffffffd3fffffd7fffffdbfffffdffffffe3fffffe7fffffebfffffed4fe3f9ffaffcabf1febfafefe7fdfd2cbb00089969b71d79fb9f7fff20ffbff3ff50ddbd7f061c58f265cd9f469d5af66dddbf871e5f9cff7ff7fffc3ff9ffe45fff4719242cb34e6e9d68a6a3d7dac426defe3cfaf7fffbfe7ffbffdffffffcfffe6ffff4bfff9ffffa3fffd3ffff53fffd5ffffb3fffeb7fffdaffffb7ffff73fffeeffffdeffffebffffbfffffd9ffffdbfffebffffe0ffffeeffffc3ffff8bffff1ffffe4fffee7fffb1ffff97fffd9ffffcdffff9fffffbffffdafffeeffff4ffffb7fffee7fffe8ffffd3fffdeffffd5fffeeffffbdffffe1fffdfffff7fffff5ffffecffff07fff87fffe0ffff17fffedffff87ffff77fffeffffeaffff8bfffe3ffff93ffff87fffcbffff37ffff1fffff83ffffe1fffebfffe3ffff3fffff2ffffa3ffffd9fffff17ffffc7fffff27ffffdefffffbffffff2fffff8fffffb7fff97fff8fffffe6fffffc1fffff87ffffe7fffffc5ffffe5fffe4ffff2fffffd1fffff4ffffffefffffe3fffffc9fffff97fffb3ffffcffffb7fffcdffff4ffff9ffffd1ffffcffffeaffffafffffddffffeffffff4fffff5fffffabffffa7ffffd7fffff9bffffecfffffb7fffff3fffffe8fffffd3fffffabfffff5fffffff7ffffecfffffdbfffffbbfffff7ffffff0fffffbbf";

test("Huffman decoding handles every byte, and rejects invalid padding and the EOS symbol", () => {
  const all = Buffer.from(ALL_BYTES, "hex");
  const target = new Uint8Array(maxDecodedBytes(all.length));
  expect(decodeHuffman(all, 0, all.length, target)).toBe(256);
  expect(Array.from(target.subarray(0, 256))).toEqual(Array.from({ length: 256 }, (_, i) => i));
  const invalidEncodings = ["ffffffff", "fffffffc", "1f00", "ff", "18", "1fff"];
  for (const hex of invalidEncodings)
    expect(decodeHuffman(Buffer.from(hex, "hex"), 0, hex.length / 2, target), hex).toBe(-1);
  expect(decodeHuffman(Buffer.from("1f", "hex"), 0, 1, target)).toBe(1);
});

test("decodes the headers of Go's client, with a varying deadline and an :authority that only Go accepts", () => {
  const decoder = new HeaderDecoder(MAX_HEADER_LIST_BYTES);
  const first =
    "8386458f60a924882d9dcb6571af9b8b1aed4f4196ffa35464987451ea0ffd844eae05c0b86e09975fffe75f8b1d75d0620d263d4c4d65647a8a9acac8b4c7602bba15c340027465864d833505b11f40899acac8b24d494f6a7f8669f7df7df7ed408d25062d495875996ee5b1063d5f846577170740017807636166c3a90921";
  const common = [
    ":method: POST",
    ":scheme: http",
    ":path: /etcdserverpb.KV/Put",
    ":authority: #initially=[127.0.0.1:2379]",
    "content-type: application/grpc",
    "user-agent: grpc-go/1.71.1",
    "te: trailers",
  ];
  const rest = ["client-api-version: 3.6.0", "x: caf\u00c3\u00a9\t!"];
  expect(decode(decoder, first)).toEqual([...common, "grpc-timeout: 4999999u", ...rest]);
  expect(decode(decoder, "8386c5c4c3c2c17f018669f7df79e7adc0bf")).toEqual([
    ...common,
    "grpc-timeout: 4999888u",
    ...rest,
  ]);
  const bytes = Buffer.from("8386c6c5c4c3c2c1c0bf", "hex");
  expect(decoder.decode(bytes, 0, bytes.length)).toBe(decoder.decode(bytes, 0, bytes.length));
  expect(decoder.decode(bytes, 0, bytes.length).validationError).toBeUndefined();
});

test("decodes a cached block again after the dynamic table changes", () => {
  const decoder = new HeaderDecoder(MAX_HEADER_LIST_BYTES);
  expect(decode(decoder, "40 01 61 01 31")).toEqual(["a: 1"]);
  expect(decode(decoder, "be")).toEqual(["a: 1"]);
  expect(decode(decoder, "40 01 62 01 32")).toEqual(["b: 2"]);
  expect(decode(decoder, "be")).toEqual(["b: 2"]);
  expect(decode(decoder, "20")).toEqual([]);
  expect(() => decode(decoder, "be")).toThrow("no field with index 62");
});

test.each([
  ["index 0", "80"],
  ["an unknown index", "be"],
  ["a string that extends past its block", "4005 61"],
  ["an unterminated integer", "ffffffffffffffffffffff"],
  ["a table size above the limit", "3fe21f"],
  ["a table size update after a field", "400161 0131 20"],
])("%s is a connection error", (_label, hex) => {
  expect(() => decode(new HeaderDecoder(MAX_HEADER_LIST_BYTES), hex)).toThrow("malformed header block");
});

test.each([
  ["a capital letter in a name", [["Abc", "1"]], "invalid header name"],
  ["a line break in a value", [["abc", "1\n2"]], "invalid value"],
  [
    "a pseudo header after others",
    [
      ["a", "1"],
      [":path", "/"],
    ],
    "after a regular one",
  ],
  [
    "a duplicate pseudo header",
    [
      [":path", "/"],
      [":path", "/"],
    ],
    "duplicate",
  ],
  ["a response pseudo header", [[":status", "200"]], "invalid pseudo header"],
])("%s makes the request invalid", (_label, fields, expectedError) => {
  const block = new HeaderEncoder().encode(fields.map(([name = "", value = ""]) => headerField(name, value)));
  expect(new HeaderDecoder(MAX_HEADER_LIST_BYTES).decode(block, 0, block.length).validationError).toContain(
    expectedError,
  );
});

test("headers survive a round trip while the peer changes its table size limit", async () => {
  const text = fc.uint8Array({ minLength: 1, maxLength: 200 }).map(byteString);
  const frequent = [frequentField("content-type", "application/grpc"), frequentField("grpc-status", "0")];
  const field = fc.oneof(
    fc.constantFrom(...frequent, headerField(":status", "200")),
    fc.tuple(text, text).map(([name, value]) => headerField(name, value)),
  );
  // Reuse the same arrays, as responses do, so that their encoded blocks are cached.
  const responseHeaders = [
    frequentFields(headerField(":status", "200"), ...frequent.slice(0, 1)),
    frequentFields(...frequent.slice(1)),
  ];
  const step = fc.record({
    fields: fc.oneof(fc.constantFrom(...responseHeaders), fc.array(field) as fc.Arbitrary<readonly HeaderField[]>),
    tableBytes: fc.constantFrom(undefined, 0, 60, 100, 4096, 10_000),
  });
  await fc.assert(
    fc.property(fc.array(step), (steps) => {
      const encoder = new HeaderEncoder();
      const decoder = new HeaderDecoder(MAX_HEADER_LIST_BYTES);
      for (const { fields, tableBytes } of steps) {
        if (tableBytes !== undefined) encoder.limitTable(tableBytes);
        const block = encoder.encode(fields);
        const decoded = decoder.decode(block, 0, block.length).fields;
        expect(decoded.map(({ name, value }) => [name, value])).toEqual(fields.map(({ name, value }) => [name, value]));
      }
    }),
  );
});

test("encodes a cached block again after the dynamic table changes", () => {
  const [encoder, decoder] = [new HeaderEncoder(), new HeaderDecoder(MAX_HEADER_LIST_BYTES)];
  const [headers, trailers] = [frequentFields(frequentField("a", "1")), frequentFields(frequentField("b", "2"))];
  const names = [headers, headers, headers, trailers, headers, trailers, headers].map((fields) => {
    const block = encoder.encode(fields);
    return decoder
      .decode(block, 0, block.length)
      .fields.map(({ name }) => name)
      .join(" ");
  });
  expect(names).toEqual(["a", "a", "a", "b", "a", "b", "a"]);
});

test("truncates an oversized header list and keeps the dynamic table in sync", () => {
  const decoder = new HeaderDecoder(100);
  const bytes = Buffer.from("400161013140016201324001630133", "hex");
  const { fields, isTruncated } = decoder.decode(bytes, 0, bytes.length);
  expect([fields.length, isTruncated]).toEqual([2, true]);
  expect(decode(decoder, "be")).toEqual(["c: 3"]);
});
