import type { DiskFile } from "../../../server/ports/disk.ts";

const AGE_MAGIC = "age-encryption.org/";
/** What every file in the age format begins with, and what follows if a passphrase opens it. */
const AGE_HEADER = `${AGE_MAGIC}v1\n`;
const PASSPHRASE_HEADER = `${AGE_HEADER}-> scrypt `;
/** What one begins with that was made into text. */
const ARMOR_HEADER = "-----BEGIN AGE ENCRYPTED FILE-----";
/** As much of a file as tells them apart. */
const HEADER_BYTES = 64;

/** How a file is encrypted, whoever did it; undefined if it is not. */
export async function detectEncryption(file: DiskFile): Promise<"Keys" | "Passphrase" | "Armored" | undefined> {
  const header = new TextDecoder().decode(await file.read(0, HEADER_BYTES));
  if (header.startsWith(PASSPHRASE_HEADER)) return "Passphrase";
  if (header.startsWith(AGE_HEADER)) return "Keys";
  return header.startsWith(ARMOR_HEADER) ? "Armored" : undefined;
}

/** Whether the bytes start with the header of any version of the age format. */
export function hasAgeHeader(bytes: Uint8Array): boolean {
  return new TextDecoder().decode(bytes.subarray(0, AGE_MAGIC.length)) === AGE_MAGIC;
}

/** A recipient as a sentence has room for it: one against quantum computers has two thousand characters. */
export function shortRecipient(recipient: string): string {
  return recipient.length <= 80 ? recipient : `${recipient.slice(0, 32)}…${recipient.slice(-8)}`;
}
