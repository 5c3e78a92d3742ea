import { createPrivateKey, createPublicKey, generateKeyPairSync, sign, type KeyObject } from "node:crypto";
import type { CompactionHold } from "../types/cluster/compaction-hold.ts";
import type { Permit, SignedPermit } from "./permit.ts";

/** Generates a private key as PEM (PKCS #8), to be stored in a Secret. */
export function generatePermitKey(): string {
  return generateKeyPairSync("ed25519").privateKey.export({ type: "pkcs8", format: "pem" });
}

/**
 * Signs permits and compaction holds. A permit allows a pod to start a member. The signature lets the pod distinguish
 * the operator's requests from those of any other client that reaches its port.
 */
export class PermitSigner {
  /** The 32 bytes of the public key in base64, in the format of `kvorum member --permit-public-key`. */
  readonly publicKey: string;
  readonly #privateKey: KeyObject;

  /** Throws a TypeError with repair instructions if the text is not an ed25519 key. */
  constructor(privateKeyPem: string) {
    this.#privateKey = parseKey(privateKeyPem);
    const { x = "" } = createPublicKey(this.#privateKey).export({ format: "jwk" });
    this.publicKey = Buffer.from(x, "base64url").toString("base64");
  }

  sign(request: Permit | CompactionHold): SignedPermit {
    const payload = Buffer.from(JSON.stringify(request));
    return {
      payload: payload.toString("base64"),
      signature: sign(null, payload, this.#privateKey).toString("base64"),
    };
  }
}

function parseKey(pem: string): KeyObject {
  const advice = "delete its Secret, and the operator creates a new key at its next start";
  let key: KeyObject;
  try {
    key = createPrivateKey(pem);
  } catch (error) {
    throw new TypeError(`the permit signing key is not a PEM private key: ${advice}`, { cause: error });
  }
  if (key.asymmetricKeyType === "ed25519") return key;
  throw new TypeError(`the permit signing key has type ${String(key.asymmetricKeyType)}, not ed25519: ${advice}`);
}
