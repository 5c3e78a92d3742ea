import { X509Certificate } from "node:crypto";
import { expect, test } from "vitest";
import {
  CHAIN_CHECKS,
  verifyChain,
  CLIENT,
  SERVER,
  type ChainChecks,
} from "../../../../server/host/x509/certificate-chain.ts";
import { readCertificate, type Certificate } from "../../../../server/host/x509/certificate.ts";
import { CERTIFICATE_CASES, type CertificateCase, type Chain, type Made } from "../../../support/certificate-cases.ts";

const read = ({ certificate }: Made): Certificate =>
  readCertificate(new X509Certificate(Buffer.from(certificate.rawData)));

const made = new Map<CertificateCase, Promise<Chain>>();

async function refusals(one: CertificateCase, checks?: ChainChecks) {
  const chain = await (made.get(one) ?? made.set(one, one.make()).get(one));
  if (!chain) throw new Error("no chain");
  const shown = [chain.own, ...chain.sent].map(read);
  const rules = { trusted: chain.trusted.map(read), nowMs: Date.now(), ...(checks && { checks }) };
  return {
    asClient: verifyChain(shown, { ...rules, purpose: CLIENT }),
    asServer: verifyChain(shown, { ...rules, purpose: SERVER }),
  };
}

test.each(CERTIFICATE_CASES)("$name", async (one) => {
  const { asClient, asServer } = await refusals(one);
  expect([asClient ?? "good", asServer ?? "good"]).toEqual([
    one.asClient ? "good" : expect.stringMatching(/^x509: /),
    one.asServer ? "good" : expect.stringMatching(/^x509: /),
  ]);
});

const checks = Object.entries(CHAIN_CHECKS).flatMap(([when, all]) =>
  Object.keys(all as ChainChecks["perCertificate"]).map((name) => ({ when: when as keyof ChainChecks, name })),
);

test.each(checks)("without the check of $name somebody gets in who should not", async ({ when, name }) => {
  const { [name]: _, ...left } = CHAIN_CHECKS[when];
  const fooled: string[] = [];
  for (const one of CERTIFICATE_CASES) {
    if (one.asClient && one.asServer) continue;
    const { asClient, asServer } = await refusals(one, { ...CHAIN_CHECKS, [when]: left });
    if ((!one.asClient && !asClient) || (!one.asServer && !asServer)) fooled.push(one.name);
  }
  expect(fooled).not.toEqual([]);
});
