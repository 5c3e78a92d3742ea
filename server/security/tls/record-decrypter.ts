import { createDecipheriv, createHmac, type CipherGCMTypes } from "node:crypto";

export const RECORD_HEADER_BYTES = 5;
const TAG_BYTES = 16;
const IV_BYTES = 12;

const SUITES: Readonly<Record<string, { readonly cipher: string; readonly hash: string; readonly keyBytes: number }>> =
  {
    TLS_AES_128_GCM_SHA256: { cipher: "aes-128-gcm", hash: "sha256", keyBytes: 16 },
    TLS_AES_256_GCM_SHA384: { cipher: "aes-256-gcm", hash: "sha384", keyBytes: 32 },
    TLS_CHACHA20_POLY1305_SHA256: { cipher: "chacha20-poly1305", hash: "sha256", keyBytes: 32 },
  };

export interface PlaintextRecord {
  readonly type: number;
  readonly content: Buffer;
}

/** Decrypts the next record, header included. Throws if it is not authentic. */
export type RecordDecrypter = (record: Buffer) => PlaintextRecord;

/**
 * Creates a decrypter for the TLS 1.3 records under one traffic secret. It must be given the records in order, starting
 * with the first (RFC 8446 §5.2, §5.3, §7.3).
 */
export function recordDecrypter(suiteName: string, secret: Buffer): RecordDecrypter {
  const suite = SUITES[suiteName];
  if (!suite) throw new Error(`tls: unsupported cipher suite ${suiteName}`);
  const key = expandLabel(suite.hash, secret, "key", suite.keyBytes);
  const iv = expandLabel(suite.hash, secret, "iv", IV_BYTES);
  let sequence = 0;
  return (record) => {
    const nonce = Buffer.from(iv);
    nonce.writeInt32BE(nonce.readInt32BE(IV_BYTES - 4) ^ sequence++, IV_BYTES - 4);
    try {
      const decipher = createDecipheriv(suite.cipher as CipherGCMTypes, key, nonce, { authTagLength: TAG_BYTES });
      decipher.setAAD(record.subarray(0, RECORD_HEADER_BYTES)).setAuthTag(record.subarray(-TAG_BYTES));
      const padded = decipher.update(record.subarray(RECORD_HEADER_BYTES, -TAG_BYTES));
      decipher.final();
      const end = padded.findLastIndex((byte) => byte !== 0);
      return { type: padded.readUInt8(end), content: padded.subarray(0, end) };
    } catch (error) {
      throw new Error("local error: tls: bad record MAC", { cause: error });
    }
  };
}

/**
 * Computes HKDF-Expand-Label with an empty context (RFC 8446 §7.1). `length` must not exceed the hash's output size.
 */
function expandLabel(hash: string, secret: Buffer, label: string, length: number): Buffer {
  const name = Buffer.from(`tls13 ${label}`);
  const info = Buffer.concat([Buffer.of(0, length, name.length), name, Buffer.of(0)]);
  return createHmac(hash, secret).update(info).update(Buffer.of(1)).digest().subarray(0, length);
}
