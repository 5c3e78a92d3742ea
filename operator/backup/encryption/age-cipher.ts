import { Decrypter, Encrypter } from "age-encryption";

/** Creates an encrypter for one age recipient. */
export function encrypterFor(recipient: string): Encrypter {
  const encrypter = new Encrypter();
  encrypter.addRecipient(recipient);
  return encrypter;
}

/** Creates a decrypter that tries each of the age identities. */
export function decrypterFor(identities: readonly string[]): Decrypter {
  const decrypter = new Decrypter();
  for (const identity of identities) decrypter.addIdentity(identity);
  return decrypter;
}

/**
 * Checks whether decryption failed because no identity (private key) matches the file. The library reports this only in
 * the error's message.
 */
export function isWrongKey(error: unknown): boolean {
  return error instanceof Error && error.message.startsWith("no identity matched");
}
