import { X509Certificate } from "node:crypto";
import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { verifyCallerAddress, type NameService } from "../../../../server/host/x509/caller-address.ts";
import { readCertificate } from "../../../../server/host/x509/certificate.ts";
import { TestCA } from "../../../support/certificates.ts";
import { tempFolder } from "../../../support/temp-folder.ts";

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
  ["the address", ["10.0.0.1"], "10.0.0.1", undefined],
  ["another address", ["10.0.0.2"], "10.0.0.1", "x509: certificate is valid for 10.0.0.2, not 10.0.0.1"],
  ["a name that leads to the address", ["10.0.0.2", "seven.example.com"], "10.0.0.7", undefined],
  ["a name that fits, and one that is slow", ["seven.example.com", "slow.example.com"], "10.0.0.7", undefined],
  ["a slow name, and one that fits", ["slow.example.com", "seven.example.com"], "10.0.0.7", undefined],
  ["the name that the address has", ["nine.example.com"], "10.0.0.9", undefined],
  ["a pattern for the name that the address has", ["*.example.com"], "10.0.0.9", undefined],
  [
    "only names of others",
    ["a.example.com", "*.example.org"],
    "10.0.0.9",
    'tls: "10.0.0.9" does not match any of DNSNames ["a.example.com" "*.example.org"]',
  ],
])("a certificate with %s, shown from an address", async (_label, hosts, address, expectedError) => {
  const ca = await TestCA.make(tempFolder(), "good");
  const { certFile } = await ca.issue("caller", hosts);
  expect(
    await verifyCallerAddress(readCertificate(new X509Certificate(readFileSync(certFile))).names, address, nameService),
  ).toBe(expectedError);
});
