import { createCipheriv } from "node:crypto";
import { expect, test } from "vitest";
import { recordDecrypter } from "#/server/security/tls/record-decrypter.ts";

const SUITE = "TLS_AES_128_GCM_SHA256";
/** The client's handshake secret in RFC 8448 §3, and the key and IV that follow from it. */
const SECRET = Buffer.from("b3eddb126e067f35a780b3abf45e2d8f3b1a950738f52e9600746a0e27a55a21", "hex");
const KEY = Buffer.from("dbfaa693d1762c5b666af5d950258d01", "hex");
const IV = Buffer.from("5bd3c71b836e0b76bb73265f", "hex");

function seal(sequence, plaintext) {
  const header = Buffer.of(23, 3, 3, 0, plaintext.length + 16);
  const cipher = createCipheriv("aes-128-gcm", KEY, IV.with(11, IV[11] ^ sequence)).setAAD(header);
  return Buffer.concat([header, cipher.update(Buffer.from(plaintext)), cipher.final(), cipher.getAuthTag()]);
}

test("records are decrypted in order, and lose their padding but not their own zeros", () => {
  const decrypt = recordDecrypter(SUITE, SECRET);
  expect([seal(0, [1, 2, 22]), seal(1, [1, 0, 21, 0, 0])].map(decrypt)).toEqual([
    { type: 22, content: Buffer.of(1, 2) },
    { type: 21, content: Buffer.of(1, 0) },
  ]);
});

const changeByte = (bytes, offset) => Buffer.from(bytes.with(offset, bytes.at(offset) ^ 1));

test.each([
  ["a changed header", changeByte(seal(0, [1, 22]), 2)],
  ["changed content", changeByte(seal(0, [1, 22]), 5)],
  ["a changed tag", changeByte(seal(0, [1, 22]), -1)],
  ["a later sequence number", seal(1, [1, 22])],
  ["only padding", seal(0, [0, 0])],
])("a record with %s is refused", (_, record) => {
  expect(() => recordDecrypter(SUITE, SECRET)(record)).toThrow("local error: tls: bad record MAC");
});

test("an unknown suite is refused by its name", () => {
  expect(() => recordDecrypter("TLS_AES_128_CCM_SHA256", SECRET)).toThrow(
    "unsupported cipher suite TLS_AES_128_CCM_SHA256",
  );
});
