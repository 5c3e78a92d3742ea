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

/** Whether decryption failed because no identity fits the file. The library reports this only in its message. */
export function isWrongKey(error: unknown): boolean {
  return error instanceof Error && error.message.startsWith("no identity matched");
}
