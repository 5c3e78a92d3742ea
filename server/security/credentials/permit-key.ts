import { createPublicKey, verify, type KeyObject } from "node:crypto";

/** The length of an Ed25519 public key (RFC 8032). */
const KEY_BYTES = 32;

/**
 * The operator's Ed25519 public key. A member uses it to verify permits. A permit is the operator's signed permission
 * for a pod to start a member on its volume.
 */
export class PermitKey {
  readonly #key: KeyObject;

  private constructor(key: KeyObject) {
    this.#key = key;
  }

  /** Parses the base64 encoding of the key's 32 bytes. Returns undefined if the text is not a valid key. */
  static parse(text: string): PermitKey | undefined {
    const bytes = Buffer.from(text, "base64");
    if (bytes.length !== KEY_BYTES || !/^[A-Za-z0-9+/]+={0,2}$/.test(text)) return undefined;
    const jwk = { kty: "OKP", crv: "Ed25519", x: bytes.toString("base64url") };
    return new PermitKey(createPublicKey({ key: jwk, format: "jwk" }));
  }

  /** Checks that the key's owner signed exactly this payload. */
  hasSigned({ payload, signature }: { readonly payload: Uint8Array; readonly signature: Uint8Array }): boolean {
    return verify(null, payload, this.#key, signature);
  }
}
