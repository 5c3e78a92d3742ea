import * as fc from "fast-check";
import { expect, test } from "vitest";
import { chacha20poly1305 } from "#/operator/backup/native-chacha.ts";

const bytes = (length) => fc.uint8Array({ minLength: length, maxLength: length });

test("the cipher decrypts its own output, and rejects a modified or truncated message", async () => {
  await fc.assert(
    fc.property(bytes(32), bytes(12), fc.uint8Array({ maxLength: 200 }), fc.nat(), (key, nonce, plaintext, offset) => {
      const cipher = chacha20poly1305(key, nonce);
      const ciphertext = cipher.encrypt(plaintext);
      expect(ciphertext).toHaveLength(plaintext.length + 16);
      expect([...cipher.decrypt(ciphertext)]).toEqual([...plaintext]);
      expect(() => cipher.decrypt(ciphertext.subarray(0, offset % ciphertext.length))).toThrow(/authenticate|shorter/);
      ciphertext[offset % ciphertext.length] ^= 1;
      expect(() => cipher.decrypt(ciphertext)).toThrow(/authenticate/);
    }),
  );
});
