import { signer, type Office, type Signer } from "../plan/tls/ca-rotation.ts";
import { authorityOf } from "./leaf-in.ts";
import {
  certificateIn,
  CHAIN,
  IN_OFFICE_SINCE,
  inOfficeSinceMs,
  keyFlaw,
  secretData,
  secretText,
  type SecretData,
} from "./secret-data.ts";

/** Beside an authority: "true" until all of the cluster's Secrets were seen to trust it. */
const ANNOUNCING = "announcing";

/** What an authority's Secret keeps of its predecessor, each under `former-KEY`. */
const KEPT = ["tls.crt", "tls.key", CHAIN, IN_OFFICE_SINCE, ANNOUNCING];

/** The Secret of an authority that nobody trusts yet, with the one that has signed so far. */
export function asSuccessor(
  next: Readonly<Record<string, string>>,
  former: SecretData | undefined,
  nowMs: number,
): Readonly<Record<string, string>> {
  const signing = signerOf(former, nowMs);
  const kept = Object.fromEntries(KEPT.map((key) => [`former-${key}`, signing?.[key] ?? ""]));
  return { ...next, ...kept, ...secretData({ [ANNOUNCING]: "true" }) };
}

/** What changes in that Secret when all others trust it. */
export function announced(nowMs: number): Readonly<Record<string, string>> {
  return secretData({ [ANNOUNCING]: "false", [IN_OFFICE_SINCE]: new Date(nowMs).toISOString() });
}

/** Certificate, key and chain of whoever signs now. */
export function signerOf(authority: SecretData | undefined, nowMs: number): SecretData | undefined {
  const office = officeIn(authority);
  return office && signer(office, nowMs) === office.predecessor ? predecessorIn(authority) : authority;
}

/** Each look at a cluster asks for it again. */
const offices = new WeakMap<SecretData, Office>();

/** An authority's Secret as the plan sees it; undefined if it has no certificate. */
export function officeIn(authority: SecretData | undefined): Office | undefined {
  const known = authority && offices.get(authority);
  if (!authority || known) return known;
  const current = signerIn(authority);
  if (!current) return undefined;
  const former = predecessorIn(authority);
  const certificate = certificateIn(former);
  const canSign = certificate?.ca === true && keyFlaw(former, certificate) === undefined;
  const office = { current, predecessor: canSign ? signerIn(former) : undefined };
  offices.set(authority, office);
  return office;
}

function predecessorIn(authority: SecretData | undefined): SecretData {
  return Object.fromEntries(KEPT.map((key) => [key, authority?.[`former-${key}`]]));
}

function signerIn(data: SecretData): Signer | undefined {
  const certificate = certificateIn(data);
  const trustedSinceMs = secretText(data, ANNOUNCING) === "true" ? Infinity : (inOfficeSinceMs(data) ?? -Infinity);
  return certificate && { ...authorityOf(certificate), trustedSinceMs };
}
