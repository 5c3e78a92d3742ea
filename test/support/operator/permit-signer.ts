import { generateKeyPairSync, sign, type KeyObject } from "node:crypto";

/** The fields of a permit. The type is loose so that a test can omit fields or set wrong values. */
export type PermitFields = Readonly<Record<string, unknown>>;

/**
 * Signs permits as the operator does, with a newly generated key. A permit is the operator's permission for a pod to
 * start a member on its volume.
 */
export class PermitSigner {
  readonly #privateKey: KeyObject;
  /** The value for `--permit-public-key`. */
  readonly publicKey: string;

  constructor() {
    const { privateKey, publicKey } = generateKeyPairSync("ed25519");
    this.#privateKey = privateKey;
    this.publicKey = Buffer.from(publicKey.export({ format: "jwk" }).x ?? "", "base64url").toString("base64");
  }

  /** Signs a permit and returns the body for POST /kvorum/v1/permit. */
  sign(permit: PermitFields): string {
    const payload = Buffer.from(JSON.stringify(permit));
    const signature = sign(null, payload, this.#privateKey);
    return JSON.stringify({ payload: payload.toString("base64"), signature: signature.toString("base64") });
  }
}
