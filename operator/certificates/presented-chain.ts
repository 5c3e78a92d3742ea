import { X509Certificate } from "node:crypto";
import { CLIENT_AUTH, SERVER_AUTH, verifyChain } from "../../server/security/x509/certificate-chain.ts";
import { verifyHostname } from "../../server/security/x509/certificate-names.ts";
import { readCommonName } from "../../server/security/x509/certificate-rules.ts";
import { readCertificate } from "../../server/security/x509/certificate.ts";
import { withoutCurrentTime } from "../types/without-current-time.ts";
import { parsePemCertificates } from "./secret-data.ts";

/** The certificates that a program presents, in DER and leaf first. */
export type PresentedChain = readonly Uint8Array[];

/** The conditions that a presented chain has to meet. */
export interface ChainRequirements {
  /** The trusted CAs in PEM. */
  readonly trusted: string;
  /** The host that a server's certificate must name. Without it, the chain is verified as a client's. */
  readonly serverName?: string;
  readonly nowMs: number;
}

/** Verifies a chain by the rules of the members and of etcd. Returns the reason for rejection, or undefined. */
export function verifyPresented(
  chain: PresentedChain,
  { trusted, serverName, nowMs }: ChainRequirements,
): string | undefined {
  try {
    const presented = chain.map((der) => readCertificate(new X509Certificate(der)));
    const [leaf] = presented;
    if (!leaf) return "there is no certificate";
    const purpose = serverName === undefined ? CLIENT_AUTH : SERVER_AUTH;
    const rules = { trusted: parsePemCertificates(trusted).map(readCertificate), purpose, nowMs } as const;
    const reason = verifyChain(presented, rules);
    if (reason !== undefined) return withoutCurrentTime(reason);
    return serverName === undefined ? undefined : verifyHostname(leaf.names, serverName);
  } catch (error) {
    // The remote side chooses the certificates, and they may be malformed.
    return (error as Error).message;
  }
}

/** Returns the common name of a chain's leaf, which is empty if the leaf has none. Undefined if there is no leaf. */
export function presentedName([leaf]: PresentedChain): string | undefined {
  return leaf && readCommonName({ x509: new X509Certificate(leaf) });
}
