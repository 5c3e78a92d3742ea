import { getBOMEncoding } from "@exodus/bytes/encoding-lite.js";

/** Decodes a user's file. Like etcd, it accepts UTF-8, and UTF-16 with a byte-order mark. It throws on other bytes. */
export function fileText(bytes: Uint8Array): string {
  const text = decode(bytes);
  if (text.includes("\0"))
    throw new Error("the file has NUL bytes, like UTF-16 without a byte-order mark: save it as UTF-8");
  return text;
}

function decode(bytes: Uint8Array): string {
  try {
    return new TextDecoder(getBOMEncoding(bytes) ?? "utf-8", { fatal: true }).decode(bytes);
  } catch (error) {
    throw new Error("the file is not valid UTF-8: save it as UTF-8", { cause: error });
  }
}
