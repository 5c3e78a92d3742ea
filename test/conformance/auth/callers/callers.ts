import type { CertificateFiles, TestCA } from "../../../support/certificates.ts";
import { USERS, type ServerFixture, type User } from "./server-fixture.ts";

/** Who asks: what it shows of itself. */
export interface Caller {
  readonly name: string;
  readonly certificate?: CertificateFiles;
  readonly token?: (server: ServerFixture) => string;
  /** Sends no Accept header over HTTP. */
  readonly omitsAcceptHeader?: true;
}

/** Those who show a certificate, or none, and nothing else. `member` is what the members show each other. */
export async function certificateHolders(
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

/** Those who have a token: they show a certificate that names nobody. */
export function tokenHolders(certificate: CertificateFiles): readonly Caller[] {
  const holder = (name: string, token: Caller["token"] & {}): Caller => ({ name: `${name} token`, certificate, token });
  return [
    ...USERS.map((user: User) => holder(`${user}'s`, (server) => server.token(user))),
    holder("old", (server) => server.token("old")),
    holder("bad", () => "abcdefghijklmnop.1"),
  ];
}
