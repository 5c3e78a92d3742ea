import { isIP } from "node:net";
import { expect, test } from "vitest";
import {
  verifyHostname,
  parseAlternativeNames,
  type CertificateNames,
} from "#/server/security/x509/certificate-names.ts";
import { checkNameConstraints } from "#/server/security/x509/name-constraints.ts";

const names = (overrides: Partial<CertificateNames>): CertificateNames => ({
  hosts: [],
  addresses: [],
  emails: [],
  uris: [],
  ...overrides,
});
const loopback = Uint8Array.of(...Array<number>(15).fill(0), 1);

test.each([
  ["one.example.com", ["one.example.com"], true],
  ["ONE.example.com.", ["one.Example.com"], true],
  ["one.example.com", ["*.example.com"], true],
  ["example.com", ["*.example.com"], false],
  ["a.one.example.com", ["*.example.com"], false],
  ["one.example.com", ["o*.example.com"], false],
  ["one.example.com", ["one.*.com"], false],
  ["localhost", ["*"], false],
  ["127.0.0.1", ["127.0.0.1"], false],
  ["fe80::1%eth0", ["one.example.com"], false],
  ["one.example.com", [], false],
])("verifies the host %s against the certificate names %j", (host, hosts, isMatch) => {
  expect(verifyHostname(names({ hosts }), host) === undefined).toBe(isMatch);
});

test.each([
  ["10.0.0.1", Uint8Array.of(10, 0, 0, 1), true],
  ["::ffff:10.0.0.1", Uint8Array.of(10, 0, 0, 1), true],
  ["10.0.0.1", Uint8Array.of(10, 0, 0, 2), false],
  ["::1", loopback, true],
  ["0:0::1", loopback, true],
  ["::2", loopback, false],
])("verifies the address %s against the certificate address %j", (host, address, isMatch) => {
  expect(isIP(host)).not.toBe(0);
  expect(verifyHostname(names({ addresses: [address] }), host) === undefined).toBe(isMatch);
});

test("rejects an IP address with an invalid length", () => {
  expect(() => parseAlternativeNames(Uint8Array.of(0x30, 5, 0x87, 3, 1, 2, 3))).toThrow("IP address of length 3");
});

const [accepted, rejected] = [undefined, expect.any(String)] as const;

test.each<[string, Partial<CertificateNames>, Partial<CertificateNames>, unknown, unknown]>([
  ["hosts in the domain", { hosts: ["example.com"] }, { hosts: ["a.example.com", "example.com"] }, accepted, rejected],
  [
    "the domain itself under a subdomain-only constraint",
    { hosts: [".example.com"] },
    { hosts: ["example.com"] },
    rejected,
    accepted,
  ],
  ["a name that only shares a suffix", { hosts: ["example.com"] }, { hosts: ["badexample.com"] }, rejected, accepted],
  [
    "a wildcard that covers the constrained host",
    { hosts: ["a.example.com"] },
    { hosts: ["*.example.com"] },
    rejected,
    rejected,
  ],
  ["any host under an empty constraint", { hosts: [""] }, { hosts: ["a.example.com"] }, accepted, rejected],
  [
    "other kinds of names",
    { hosts: ["example.com"] },
    { emails: ["a@b.c"], addresses: [loopback] },
    accepted,
    accepted,
  ],
  [
    "an address in the network",
    { addresses: [Uint8Array.of(10, 0, 0, 0, 255, 0, 0, 0)] },
    { addresses: [Uint8Array.of(10, 9, 8, 7)] },
    accepted,
    rejected,
  ],
  [
    "a different address family",
    { addresses: [Uint8Array.of(10, 0, 0, 0, 255, 0, 0, 0)] },
    { addresses: [loopback] },
    rejected,
    accepted,
  ],
  ["the same mailbox", { emails: ["a@example.com"] }, { emails: ["a@EXAMPLE.com"] }, accepted, rejected],
  ["a different mailbox", { emails: ["a@example.com"] }, { emails: ["b@example.com"] }, rejected, accepted],
  ["a mailbox in the domain", { emails: ["example.com"] }, { emails: ["b@example.com"] }, accepted, rejected],
  ["a SPIFFE URI", { uris: ["example.org"] }, { uris: ["spiffe://example.org/ns/a"] }, accepted, rejected],
  ["a URI without a host", { uris: ["example.org"] }, { uris: ["urn:uuid:1"] }, rejected, rejected],
])("applies permitted and excluded constraints to %s", (_label, constraint, subjectNames, ifPermitted, ifExcluded) => {
  const [constrained, none] = [names(constraint), names({})];
  expect(
    checkNameConstraints({ permitted: constrained, excluded: none, isComplete: true }, names(subjectNames)),
  ).toEqual(ifPermitted);
  expect(
    checkNameConstraints({ permitted: none, excluded: constrained, isComplete: true }, names(subjectNames)),
  ).toEqual(ifExcluded);
});
