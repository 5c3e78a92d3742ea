import { X509Certificate } from "node:crypto";
import { EventEmitter } from "node:events";
import { expect, test } from "vitest";
import { provenCertificates, screenCertificates } from "#/server/security/tls/screen-certificates.ts";
import { forge, party } from "#/test/support/tls/forged-certificates.ts";

const root = party("root");
const [ALICE, BOB] = ["alice", "bob"].map((name) => new X509Certificate(forge(party(name), root, [])).raw);
const acceptAll = { recall: () => undefined, verify: () => undefined };

function vector(lengthBytes, content) {
  const bytes = Buffer.concat([Buffer.alloc(lengthBytes), content]);
  bytes.writeUIntBE(content.length, 0, lengthBytes);
  return bytes;
}

/** Returns a socket on which the screen has seen Alice's certificate, while OpenSSL reports `leaf`. */
async function screenedSocket(remoteSide, verifier, leaf) {
  const message = Buffer.concat([Buffer.of(11), vector(3, vector(3, vector(3, ALICE)))]);
  const forwarded = Promise.withResolvers();
  const socket = Object.assign(new EventEmitter(), {
    getPeerCertificate: () => leaf,
    getPeerX509Certificate: () => leaf,
    destroy: forwarded.reject,
    _handle: {
      // No such descriptor exists, and the socket closes before the first read.
      fd: 2 ** 30,
      readStop: () => undefined,
      receive: () => forwarded.resolve(Object.assign(socket, { destroyed: true })),
    },
  });
  const initialInput = Buffer.concat([Buffer.of(22, 3, 3), vector(2, message)]);
  screenCertificates(socket, { remoteSide, verifier, initialInput });
  return forwarded.promise;
}

test.each([
  ["OpenSSL has checked the key of that leaf", acceptAll, { raw: ALICE }, 1],
  ["OpenSSL has checked the key of another leaf", acceptAll, { raw: BOB }, 0],
  ["OpenSSL has seen no leaf", acceptAll, {}, 0],
  ["the socket is closed", acceptAll, null, 0],
  ["there is no verifier", undefined, { raw: ALICE }, 0],
])(
  "a screened certificate counts as proven only with a verifier and the same leaf: %s",
  async (_, verifier, leaf, count) => {
    for (const side of ["client", "server"]) {
      const socket = await screenedSocket(side, verifier, leaf);
      expect(provenCertificates(socket, side).map(({ x509 }) => x509.subject)).toEqual(Array(count).fill("CN=alice"));
      expect(provenCertificates(socket, side)).toEqual([]);
    }
  },
);

test("the listener for the secrets is removed when the handshake ends", async () => {
  const socket = await screenedSocket("client", acceptAll, {});
  expect(socket.listenerCount("keylog")).toBe(1);
  socket.emit("secure");
  expect(socket.listenerCount("keylog")).toBe(0);
});
