import * as fc from "fast-check";
import { expect, test } from "vitest";
import { HandshakeScreen } from "#/server/security/tls/handshake-screen.ts";

const [CHANGE_CIPHER_SPEC, ALERT, HANDSHAKE, APPLICATION_DATA] = [20, 21, 22, 23];
const [CLIENT_HELLO, CERTIFICATE, CLIENT_KEY_EXCHANGE, FINISHED, COMPRESSED_CERTIFICATE] = [1, 11, 16, 20, 25];
const ENCRYPTED_EXTENSIONS = 8;
const TOO_LONG = "tls: handshake is too long";
const UNEXPECTED = "local error: tls: unexpected message";
const UNDECODABLE = "local error: tls: error decoding message";
const NOT_TLS = "tls: first record does not look like a TLS handshake";
/** Marks the point in the input from which the keys of TLS 1.3 are known. */
const KEYS = "keys";

const join = (...parts) => Buffer.concat(parts.map((part) => Buffer.from(part)));
const zeros = (length) => Buffer.alloc(length);

function vector(lengthBytes, ...parts) {
  const bytes = join(zeros(lengthBytes), ...parts);
  bytes.writeUIntBE(bytes.length - lengthBytes, 0, lengthBytes);
  return bytes;
}

const record = (type, ...parts) => join([type, 3, 3], vector(2, ...parts));
const plain = (...parts) => record(HANDSHAKE, ...parts);
/** The cipher of these tests only appends the inner type. */
const encrypted = (content, type = HANDSHAKE) => record(APPLICATION_DATA, content, [type]);
const decrypt = (bytes) => ({ type: bytes.at(-1), content: bytes.subarray(5, -1) });
const message = (type, ...parts) => join([type], vector(3, ...parts));
const extension = (type, length) => join([0, type], vector(2, zeros(length)));
/** The body has 49 bytes besides the extensions. */
const hello = (...extensions) =>
  message(CLIENT_HELLO, zeros(34), vector(1, "abc"), vector(2, "suit"), vector(1, "12"), vector(2, ...extensions));
const certificates12 = (...names) => message(CERTIFICATE, vector(3, ...names.map((name) => vector(3, name))));
const certificates13 = (...names) =>
  message(CERTIFICATE, vector(1, "id"), vector(3, ...names.map((name) => join(vector(3, name), vector(2, "ocsp")))));

/** Feeds the inputs to a screen, which rejects a leaf named "bad". Returns what it has forwarded, seen and thrown. */
function screen(inputs) {
  const outcome = { forwarded: [], chains: [], error: undefined };
  let hasKeys = false;
  const subject = new HandshakeScreen({
    // As with real keys, each decrypter is a new function.
    createDecrypter: () => (hasKeys ? (bytes) => decrypt(bytes) : undefined),
    isResumedTls12: () => false,
    onCertificates: (chain) => {
      outcome.chains.push(chain.map(String));
      if (String(chain[0]) === "bad") throw new Error("bad leaf");
    },
  });
  try {
    for (const input of inputs) {
      if (input === KEYS) hasKeys = true;
      else subject.feed(input, (bytes) => outcome.forwarded.push(bytes));
    }
  } catch (error) {
    outcome.error = error.message;
  }
  return outcome;
}

const recordsOf = (inputs) => inputs.filter((input) => input !== KEYS);
const emptyRecords = (count) => Array.from({ length: count }, () => plain());
/** Returns four records of this total size. */
const alerts = (bytes) => [50_000, 50_000, 50_000, bytes - 150_000].map((length) => record(ALERT, zeros(length - 5)));

test.each([
  ["a ClientHello of 16 KiB", [plain(hello(extension(0, 16 * 1024 - 53)))]],
  [
    "name lists of 4 KiB, and a longer extension",
    [plain(hello(extension(5, 4096), extension(47, 4096), extension(6, 4097)))],
  ],
  ["a message that only a ClientHello's rules would refuse", [plain(message(2, zeros(20_000)))]],
  ["256 records", emptyRecords(256)],
  ["192 KiB", alerts(192 * 1024)],
  ["an alert or a change of cipher, unread", [record(ALERT, certificates12("bad")), record(CHANGE_CIPHER_SPEC, [1])]],
  [
    "a change of cipher between encrypted records",
    [KEYS, encrypted([8]), record(CHANGE_CIPHER_SPEC, [1]), encrypted([0])],
  ],
  ["an encrypted alert, unread", [KEYS, encrypted(certificates13("bad"), ALERT)]],
])("forwards %s", (_, inputs) => {
  const { forwarded, chains, error } = screen(inputs);
  expect([error, chains, forwarded.length]).toEqual([undefined, [], recordsOf(inputs).length]);
  expect(join(...forwarded).equals(join(...recordsOf(inputs)))).toBe(true);
});

test.each([
  ["a ClientHello of more than 16 KiB", [plain(hello(extension(0, 16 * 1024 - 52)))], TOO_LONG],
  ["more than 4 KiB of responder names", [plain(hello(extension(5, 4097)))], TOO_LONG],
  ["more than 4 KiB of CA names", [plain(hello(extension(0, 1), extension(47, 4097)))], TOO_LONG],
  ["a record after the first 256", emptyRecords(257), TOO_LONG],
  ["input beyond 192 KiB", alerts(192 * 1024 + 1), TOO_LONG],
  ["a first byte below the record types", [Buffer.of(19)], NOT_TLS],
  ["a first byte above the record types", [Buffer.of(24)], NOT_TLS],
  ["a later record of an unknown type", [plain(hello()), Buffer.of(24)], UNEXPECTED],
  ["an encrypted record before the keys are known", [plain(hello()), encrypted(certificates13("a"))], UNEXPECTED],
  ["a plain record once the keys are known", [plain(hello()), KEYS, plain(certificates12("a"))], UNEXPECTED],
  ["a plain record after an encrypted one", [KEYS, encrypted([]), plain(certificates12("a"))], UNEXPECTED],
  [
    "a message that spans the key change",
    [plain(hello(), [ENCRYPTED_EXTENSIONS]), KEYS, encrypted([0, 0, 0])],
    UNEXPECTED,
  ],
  ["compressed certificates", [KEYS, encrypted(message(COMPRESSED_CERTIFICATE))], UNEXPECTED],
  ["a ClientHello that ends early", [plain(message(CLIENT_HELLO, zeros(36)))], UNDECODABLE],
  ["an extension that is longer than its message", [plain(hello([0, 0, 0, 1]))], UNDECODABLE],
  ["a certificate that is longer than its list", [plain(message(CERTIFICATE, vector(3, [0, 0, 2, 1])))], UNDECODABLE],
  ["rejected certificates of TLS 1.2", [plain(hello()), plain(certificates12("bad"))], "bad leaf"],
  ["rejected certificates of TLS 1.3", [plain(hello()), KEYS, encrypted(certificates13("bad"))], "bad leaf"],
])("refuses %s, and OpenSSL never gets that record", (_, inputs, expected) => {
  const { forwarded, error } = screen(inputs);
  expect([error, forwarded.length]).toEqual([expected, recordsOf(inputs).length - 1]);
});

test.each([
  ["Certificate", certificates12("a"), [["a"]]],
  ["ClientKeyExchange", message(CLIENT_KEY_EXCHANGE), []],
  ["Finished", message(FINISHED), []],
])("after a %s message, all input is forwarded unread", (_, last, chains) => {
  const inputs = [join(plain(last, certificates12("bad")), [HANDSHAKE]), Buffer.from("not a record")];
  expect(screen(inputs)).toEqual({ forwarded: inputs, chains, error: undefined });
});

test("records that arrive together are forwarded one by one, and an incomplete one is held back", () => {
  const records = [plain(hello()), plain(), record(ALERT, "ab")];
  expect(screen([join(...records).subarray(0, -1)]).forwarded).toEqual(records.slice(0, 2));
});

/** Cuts the bytes into pieces of these lengths, and one with the rest. */
function cut(bytes, [length, ...others]) {
  return length < bytes.length ? [bytes.subarray(0, length), ...cut(bytes.subarray(length), others)] : [bytes];
}

test("the certificates are seen once and in order, however records and packets divide the messages", async () => {
  const lengths = fc.array(fc.integer({ min: 1, max: 12 }), { maxLength: 30, size: "max" });
  const names = fc.array(fc.stringMatching(/^[A-Z]{1,9}$/), { maxLength: 3 });
  await fc.assert(
    fc.property(fc.boolean(), names, lengths, lengths, (isTls13, chain, recordLengths, packetLengths) => {
      const send = (messages, wrap) =>
        cut(join(...cut(messages, recordLengths).map((part) => wrap(part))), packetLengths);
      const inputs = isTls13
        ? [
            ...send(hello(), plain),
            KEYS,
            ...send(join(message(ENCRYPTED_EXTENSIONS), certificates13(...chain)), encrypted),
          ]
        : send(join(hello(extension(5, 3)), certificates12(...chain)), plain);
      const { forwarded, chains, error } = screen(inputs);
      expect([error, chains]).toEqual([undefined, [chain]]);
      expect(join(...forwarded).equals(join(...recordsOf(inputs)))).toBe(true);
    }),
  );
});
