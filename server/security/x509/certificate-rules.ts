import type { PeerCertificate } from "node:tls";
import { verifyCallerAddress } from "./caller-address.ts";
import { verifyHostname } from "./certificate-names.ts";
import type { Certificate } from "./certificate.ts";
import { RevocationList } from "./revocation-list.ts";

/**
 * The checks that a certificate must pass besides chain verification: allowed names, revocation and the caller's
 * address. The names follow etcd's flags.
 */
export interface CertificateRules {
  readonly allowedCommonNames?: readonly string[] | undefined;
  readonly allowedHostnames?: readonly string[] | undefined;
  readonly crlFile?: string | undefined;
  /** Whether a client's certificate must match the address that the client connects from. */
  readonly checksCallerAddress?: boolean | undefined;
}

/** Applies the rules to a client's certificates, leaf first. Each check returns the reason for rejection, if any. */
export class ClientRules {
  readonly #rules: CertificateRules;
  readonly #revocations: RevocationList | undefined;

  constructor(rules: CertificateRules) {
    this.#rules = rules;
    this.#revocations = rules.crlFile === undefined ? undefined : new RevocationList(rules.crlFile);
  }

  checkRevocation(presented: readonly Certificate[]): string | undefined {
    return this.#revocations?.check(presented.map(({ x509 }) => x509.serialNumber));
  }

  /** Applies all rules. */
  async check(presented: readonly Certificate[], address: string | undefined): Promise<string | undefined> {
    const [leaf] = presented;
    if (!leaf) return undefined;
    const reason = checkAllowedNames(leaf, this.#rules) ?? this.checkRevocation(presented);
    if (reason !== undefined || !this.#rules.checksCallerAddress || address === undefined) return reason;
    return verifyCallerAddress(leaf.names, address.replace(/^::ffff:/, ""));
  }
}

/**
 * Checks a certificate against the allowed common names or host names. Returns the reason for rejection, or undefined
 * if it is allowed.
 */
export function checkAllowedNames(
  certificate: Certificate,
  { allowedCommonNames = [], allowedHostnames = [] }: CertificateRules,
): string | undefined {
  if (allowedCommonNames.length === 0 && allowedHostnames.length === 0) return undefined;
  const isAllowed =
    allowedCommonNames.length > 0
      ? allowedCommonNames.includes(readCommonName(certificate))
      : allowedHostnames.some((host) => verifyHostname(certificate.names, host) === undefined);
  return isAllowed ? undefined : "client certificate authentication failed";
}

/** Returns the subject's common name. If there are several, it returns the last one, as Go does. */
export function readCommonName({ x509 }: Pick<Certificate, "x509">): string {
  const { subject } = x509.toLegacyObject();
  // Despite its type, CN is an array if there are several common names, and undefined if there is none.
  return [(subject as Partial<PeerCertificate["subject"]> | undefined)?.CN ?? []].flat().at(-1) ?? "";
}
