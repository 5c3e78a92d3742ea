/**
 * A preload script that counts the bytes that pass through Node's ChaCha20-Poly1305. It writes the counts to
 * `CIPHER_BYTES_FILE` when the process exits.
 */
import crypto from "node:crypto";
import { writeFileSync } from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { isMainThread } from "node:worker_threads";

const bytes = { createCipheriv: 0, createDecipheriv: 0 };

for (const name of Object.keys(bytes)) {
  const create = crypto[name];
  crypto[name] = (algorithm, ...rest) => {
    const cipher = create(algorithm, ...rest);
    if (algorithm !== "chacha20-poly1305") return cipher;
    const update = cipher.update.bind(cipher);
    cipher.update = (data) => {
      bytes[name] += data.length;
      return update(data);
    };
    return cipher;
  };
}
syncBuiltinESMExports();

if (isMainThread) process.on("exit", () => writeFileSync(process.env.CIPHER_BYTES_FILE, JSON.stringify(bytes)));
