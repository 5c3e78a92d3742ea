import { X509Certificate } from "node:crypto";
import { expect, test } from "vitest";
import {
  CHAIN_CHECKS,
  verifyChain,
  CLIENT_AUTH,
  SERVER_AUTH,
  type ChainChecks,
} from "#/server/security/x509/certificate-chain.ts";
import { readCertificate, type Certificate } from "#/server/security/x509/certificate.ts";
import {
  CERTIFICATE_CASES,
  type CertificateCase,
  type Chain,
  type CertificateWithKey,
} from "#/test/support/tls/certificate-cases.ts";

const read = ({ certificate }: CertificateWithKey): Certificate =>
  readCertificate(new X509Certificate(Buffer.from(certificate.rawData)));

const chains = new Map<CertificateCase, Promise<Chain>>();

async function verifyCase(testCase: CertificateCase, checks?: ChainChecks) {
  const chain = await (chains.get(testCase) ?? chains.set(testCase, testCase.make()).get(testCase));
  if (!chain) throw new Error("no chain");
  const presented = [chain.own, ...chain.sent].map(read);
  const rules = { trusted: chain.trusted.map(read), nowMs: Date.now(), ...(checks && { checks }) };
  return {
    asClient: verifyChain(presented, { ...rules, purpose: CLIENT_AUTH }),
    asServer: verifyChain(presented, { ...rules, purpose: SERVER_AUTH }),
  };
}

test.each(CERTIFICATE_CASES)("$name", async (testCase) => {
  const { asClient, asServer } = await verifyCase(testCase);
  expect([asClient ?? "good", asServer ?? "good"]).toEqual([
    testCase.asClient ? "good" : expect.stringMatching(/^x509: /),
    testCase.asServer ? "good" : expect.stringMatching(/^x509: /),
  ]);
});

const checks = Object.entries(CHAIN_CHECKS).flatMap(([when, all]) =>
  Object.keys(all as ChainChecks["perCertificate"]).map((name) => ({ when: when as keyof ChainChecks, name })),
);

test.each(checks)("without the $name check, an invalid chain is accepted", async ({ when, name }) => {
  const { [name]: _, ...remaining } = CHAIN_CHECKS[when];
  const wronglyAccepted: string[] = [];
  for (const testCase of CERTIFICATE_CASES) {
    if (testCase.asClient && testCase.asServer) continue;
    const { asClient, asServer } = await verifyCase(testCase, { ...CHAIN_CHECKS, [when]: remaining });
    if ((!testCase.asClient && !asClient) || (!testCase.asServer && !asServer)) wronglyAccepted.push(testCase.name);
  }
  expect(wronglyAccepted).not.toEqual([]);
});
