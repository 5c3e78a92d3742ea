import * as fc from "fast-check";
import { expect, test } from "vitest";
import { chacha20poly1305 } from "../../../../operator/backup/native-chacha.ts";

const bytes = (length) => fc.uint8Array({ minLength: length, maxLength: length });

test("the cipher opens what it sealed, and refuses a changed or truncated message", () => {
  fc.assert(
    fc.property(bytes(32), bytes(12), fc.uint8Array({ maxLength: 200 }), fc.nat(), (key, nonce, plain, at) => {
      const cipher = chacha20poly1305(key, nonce);
      const sealed = cipher.encrypt(plain);
      expect(sealed).toHaveLength(plain.length + 16);
      expect([...cipher.decrypt(sealed)]).toEqual([...plain]);
      expect(() => cipher.decrypt(sealed.subarray(0, at % sealed.length))).toThrow(/authenticate|shorter/);
      sealed[at % sealed.length] ^= 1;
      expect(() => cipher.decrypt(sealed)).toThrow(/authenticate/);
    }),
    { seed: 1 },
  );
});
