import { createCipheriv, createDecipheriv } from "node:crypto";

const [CIPHER, TAG_BYTES] = ["chacha20-poly1305", 16] as const;

/** Encrypts or decrypts one message. A sealed message is the ciphertext followed by its tag. */
export interface MessageCipher {
  encrypt(plaintext: Uint8Array): Uint8Array;
  /** Throws if the message has been changed. */
  decrypt(sealed: Uint8Array): Uint8Array;
}

/**
 * Returns OpenSSL's ChaCha20-Poly1305, with the interface of @noble/ciphers. The build substitutes this cipher into the
 * age-encryption library for file contents, because the JavaScript cipher would take a quarter of a backup's time. The
 * library still defines the file format.
 */
export function chacha20poly1305(key: Uint8Array, nonce: Uint8Array): MessageCipher {
  const options = { authTagLength: TAG_BYTES };
  return {
    encrypt: (plaintext) => {
      const cipher = createCipheriv(CIPHER, key, nonce, options);
      return Buffer.concat([cipher.update(plaintext), cipher.final(), cipher.getAuthTag()]);
    },
    decrypt: (sealed) => {
      if (sealed.length < TAG_BYTES) throw new Error("the ciphertext is shorter than its tag");
      const decipher = createDecipheriv(CIPHER, key, nonce, options).setAuthTag(sealed.subarray(-TAG_BYTES));
      const plaintext = decipher.update(sealed.subarray(0, -TAG_BYTES));
      decipher.final();
      return plaintext;
    },
  };
}
