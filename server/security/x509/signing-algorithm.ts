import { createPrivateKey } from "node:crypto";

/** A signing algorithm in Web Crypto's notation. */
export type SigningAlgorithm = { readonly name: string; readonly namedCurve?: string; readonly hash: string };

/** The algorithm of generated keys. */
export const KEY_ALGORITHM = { name: "ECDSA", namedCurve: "P-256", hash: "SHA-256" } as const;

const CURVES: Readonly<Record<string, SigningAlgorithm>> = {
  prime256v1: KEY_ALGORITHM,
  secp384r1: { name: "ECDSA", namedCurve: "P-384", hash: "SHA-384" },
  secp521r1: { name: "ECDSA", namedCurve: "P-521", hash: "SHA-512" },
};

/**
 * Returns the algorithm with which a PEM private key signs certificates, or undefined if the key is unreadable or
 * unsupported.
 */
export function signingAlgorithm(key: string): SigningAlgorithm | undefined {
  try {
    const { asymmetricKeyType, asymmetricKeyDetails } = createPrivateKey(key);
    if (asymmetricKeyType === "rsa") return { name: "RSASSA-PKCS1-v1_5", hash: "SHA-256" };
    return asymmetricKeyType === "ec" ? CURVES[asymmetricKeyDetails?.namedCurve ?? ""] : undefined;
  } catch {
    return undefined;
  }
}
