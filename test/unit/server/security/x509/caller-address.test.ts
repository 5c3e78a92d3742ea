import { X509Certificate } from "node:crypto";
import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { verifyCallerAddress, type NameService } from "#/server/security/x509/caller-address.ts";
import { readCertificate } from "#/server/security/x509/certificate.ts";
import { TestCA } from "#/test/support/tls/certificates.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";

const nameService: NameService = {
  reverseLookup: async (address) =>
    address === "10.0.0.9" ? ["nine.example.com."] : Promise.reject(new Error("NXDOMAIN")),
  lookupAddresses: async (name) => {
    if (name === "slow.example.com") return new Promise(() => {});
    return name === "seven.example.com" ? ["10.0.0.7"] : Promise.reject(new Error("NXDOMAIN"));
  },
};

test.each([
  ["no names at all", [], "10.0.0.1", undefined],
  ["the client's address", ["10.0.0.1"], "10.0.0.1", undefined],
  ["a different address", ["10.0.0.2"], "10.0.0.1", "x509: certificate is valid for 10.0.0.2, not 10.0.0.1"],
  ["a name that resolves to the address", ["10.0.0.2", "seven.example.com"], "10.0.0.7", undefined],
  [
    "a matching name followed by one that is slow to resolve",
    ["seven.example.com", "slow.example.com"],
    "10.0.0.7",
    undefined,
  ],
  [
    "a name that is slow to resolve followed by a matching one",
    ["slow.example.com", "seven.example.com"],
    "10.0.0.7",
    undefined,
  ],
  ["the address's reverse DNS name", ["nine.example.com"], "10.0.0.9", undefined],
  ["a wildcard for the address's reverse DNS name", ["*.example.com"], "10.0.0.9", undefined],
  [
    "only unrelated names",
    ["a.example.com", "*.example.org"],
    "10.0.0.9",
    'tls: "10.0.0.9" does not match any of DNSNames ["a.example.com" "*.example.org"]',
  ],
])("checks the client's address against a certificate with %s", async (_label, hosts, address, expectedError) => {
  const ca = await TestCA.make(tempFolder(), "good");
  const { certFile } = await ca.issue("caller", hosts);
  expect(
    await verifyCallerAddress(readCertificate(new X509Certificate(readFileSync(certFile))).names, address, nameService),
  ).toBe(expectedError);
});
