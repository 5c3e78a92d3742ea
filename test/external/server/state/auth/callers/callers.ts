import type { CertificateFiles, TestCA } from "#/test/support/tls/certificates.ts";
import { USERS, type ServerFixture, type User } from "./server-fixture.ts";

/** A client and the credentials that it presents. */
export interface Caller {
  readonly name: string;
  readonly certificate?: CertificateFiles;
  readonly token?: (server: ServerFixture) => string;
  /** Sends no Accept header over HTTP. */
  readonly omitsAcceptHeader?: true;
}

/**
 * Returns the callers that have no token and present a certificate or nothing. `member` is the members' peer
 * certificate.
 */
export async function createCertificateCallers(
  ca: TestCA,
  untrustedCA: TestCA,
  member: CertificateFiles,
): Promise<readonly Caller[]> {
  const createCaller = async (name: string): Promise<Caller> => ({ name, certificate: await ca.issue(name, [], name) });
  return [
    { name: "nobody" },
    { name: "foreign", certificate: await untrustedCA.issue("foreign", [], "root") },
    { name: "member", certificate: member },
    { name: "unnamed", certificate: await ca.issue("unnamed", [], "") },
    ...(await Promise.all(["unknown", ...USERS].map(createCaller))),
  ];
}

/** Returns the callers that authenticate with a token. They present `certificate`, which has an empty common name. */
export function createTokenCallers(certificate: CertificateFiles): readonly Caller[] {
  const createCaller = (name: string, token: Caller["token"] & {}): Caller => ({
    name: `${name} token`,
    certificate,
    token,
  });
  return [
    ...USERS.map((user: User) => createCaller(`${user}'s`, (server) => server.token(user))),
    createCaller("old", (server) => server.token("old")),
    createCaller("bad", () => "abcdefghijklmnop.1"),
  ];
}
