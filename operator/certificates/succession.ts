import { INTRODUCTION_MS, LATEST_MS } from "./certificate-life.ts";
import { certificateIn, CHAIN, IN_OFFICE_SINCE, inOfficeSinceMs, keyFlaw, type SecretData } from "./secret-data.ts";

/** What an authority's Secret keeps of its predecessor, each under `former-KEY`. */
const KEPT = ["tls.crt", "tls.key", CHAIN, IN_OFFICE_SINCE];

/** A new authority's Secret, with the authority that has signed so far. */
export function withPredecessor(
  next: Readonly<Record<string, string>>,
  former: SecretData | undefined,
  nowMs: number,
): Readonly<Record<string, string>> {
  const signer = signerOf(former, nowMs);
  return { ...next, ...Object.fromEntries(KEPT.map((key) => [`former-${key}`, signer?.[key] ?? ""])) };
}

/**
 * Who signs now: the predecessor while a new authority is introduced. A certificate may be needed any day, for a new host or
 * user, and running programs trust only the authorities that they read when they started.
 */
export function signerOf(authority: SecretData | undefined, nowMs: number): SecretData | undefined {
  if (nowMs >= (inOfficeSinceMs(authority) ?? -Infinity) + INTRODUCTION_MS) return authority;
  const predecessor = Object.fromEntries(KEPT.map((key) => [key, authority?.[`former-${key}`]]));
  const certificate = certificateIn(predecessor);
  const canSign =
    certificate?.ca === true &&
    certificate.validToDate.getTime() > nowMs + LATEST_MS &&
    keyFlaw(predecessor, certificate) === undefined;
  return canSign ? predecessor : authority;
}
