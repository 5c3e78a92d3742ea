import type { DiskFile } from "../../../server/lib/ports/disk.ts";

const AGE_MAGIC = "age-encryption.org/";
/** The first line of an age file. */
const AGE_HEADER = `${AGE_MAGIC}v1\n`;
/** The prefix of an age file that is encrypted with a passphrase. */
const PASSPHRASE_HEADER = `${AGE_HEADER}-> scrypt `;
/** The first line of an ASCII-armored age file. */
const ARMOR_HEADER = "-----BEGIN AGE ENCRYPTED FILE-----";
/** Enough bytes to distinguish these headers. */
const HEADER_BYTES = 64;

/**
 * Detects how a file is encrypted, including a file that Kvorum did not write. Returns undefined if it is not
 * encrypted.
 */
export async function detectEncryption(file: DiskFile): Promise<"Keys" | "Passphrase" | "Armored" | undefined> {
  const header = new TextDecoder().decode(await file.read(0, HEADER_BYTES));
  if (header.startsWith(PASSPHRASE_HEADER)) return "Passphrase";
  if (header.startsWith(AGE_HEADER)) return "Keys";
  return header.startsWith(ARMOR_HEADER) ? "Armored" : undefined;
}

/** Checks whether the bytes start with the header of any version of the age format. */
export function hasAgeHeader(bytes: Uint8Array): boolean {
  return new TextDecoder().decode(bytes.subarray(0, AGE_MAGIC.length)) === AGE_MAGIC;
}

/** Shortens a recipient for use in a message. A post-quantum recipient has two thousand characters. */
export function shortRecipient(recipient: string): string {
  return recipient.length <= 80 ? recipient : `${recipient.slice(0, 32)}…${recipient.slice(-8)}`;
}

/** Ends the error for a missing key. age cannot distinguish a damaged file key from one for another recipient. */
export const DAMAGE_CAVEAT = ". If no key is missing there, the file is damaged";
