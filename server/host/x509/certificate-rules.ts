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
  /** Whether a caller's certificate has to fit the address that it calls from. */
  readonly checksCallerAddress?: boolean | undefined;
}

/** Why a caller who has shown these certificates, its own first, is refused for what they say; undefined: it is not. */
export function createClientCheck(
  rules: CertificateRules,
): (presented: readonly Certificate[], address: string | undefined) => Promise<string | undefined> {
  const revocations = rules.crlFile === undefined ? undefined : new RevocationList(rules.crlFile);
  return async (presented, address) => {
    const [leaf] = presented;
    if (!leaf) return undefined;
    const reason = checkAllowedNames(leaf, rules) ?? revocations?.check(presented.map(({ x509 }) => x509.serialNumber));
    if (reason !== undefined || !rules.checksCallerAddress || address === undefined) return reason;
    return verifyCallerAddress(leaf.names, address.replace(/^::ffff:/, ""));
  };
}

/** Why the other side's certificate is refused for whom it names; undefined: it is not. */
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

/** Of several the last one counts, as in Go. */
function readCommonName({ x509 }: Certificate): string {
  const { subject } = x509.toLegacyObject();
  // Of several there is a list, of none nothing, whatever the type says.
  return [(subject as Partial<PeerCertificate["subject"]> | undefined)?.CN ?? []].flat().at(-1) ?? "";
}
