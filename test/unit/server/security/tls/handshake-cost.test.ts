import { X509Certificate } from "node:crypto";
import { writeFileSync } from "node:fs";
import tls, { TLSSocket } from "node:tls";
import { syncBuiltinESMExports } from "node:module";
import { afterEach, expect, test, vi } from "vitest";
import { nodeClock } from "#/server/lib/system/node-clock.ts";
import { buildSecureContext } from "#/server/security/tls/secure-context.ts";
import type { TlsConnect } from "#/server/security/tls/tls-files.ts";
import { ReloadingTlsMaterial } from "#/server/security/tls/tls-material.ts";
import { CLIENT_AUTH } from "#/server/security/x509/certificate-chain.ts";
import { readPresentedChain } from "#/server/security/x509/presented-chain.ts";
import { CertificateVerifier, MAX_RECALLED_CHAINS } from "#/server/security/tls/verifier.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";
import { silentLogger } from "#/test/support/network/peer-member.ts";
import { CA_EXTENSION, forge, LOOPBACK_SAN_EXTENSION, party } from "#/test/support/tls/forged-certificates.ts";
import { listenTls, requestOverTls } from "#/test/support/tls/tls-port.ts";

// The spies do not reach another thread.
vi.stubEnv("KVORUM_IO_THREADS", "");

const [root, intermediate, member] = [party("root"), party("intermediate"), party("member")];
const ROOT = forge(root, root, [CA_EXTENSION]);
const INTERMEDIATE = forge(intermediate, root, [CA_EXTENSION]);
const LEAF = forge(member, intermediate, [LOOPBACK_SAN_EXTENSION]);
const KEY = member.privateKey.export({ type: "pkcs8", format: "pem" });
/** A different CA with the same name. */
const namesake = party(root.name);
const NAMESAKE = forge(namesake, namesake, [CA_EXTENSION]);

const der = (pem: string): Buffer => new X509Certificate(pem).raw;
const client: TlsConnect = (target) =>
  tls.connect({ ...target, cert: LEAF + INTERMEDIATE, key: KEY, rejectUnauthorized: false });

afterEach(() => {
  vi.restoreAllMocks();
  syncBuiltinESMExports();
});

function memberFiles() {
  const folder = tempFolder();
  const files = { certFile: `${folder}/cert`, keyFile: `${folder}/key`, trustedCaFile: `${folder}/ca` };
  writeFileSync(files.certFile, LEAF);
  writeFileSync(files.keyFile, KEY);
  writeFileSync(files.trustedCaFile, ROOT);
  return files;
}

test.each([
  ["a lone certificate without formatting it", forge(member, root, [LOOPBACK_SAN_EXTENSION]), [1, 3, 0, 3]],
  ["a chain without the call that leaks its issuers", LEAF + INTERMEDIATE, [2, 6, 0, 0]],
])("verifies signatures once, and accepts %s", async (_name, cert, expected) => {
  const { port } = await listenTls(memberFiles());
  const spies = [
    vi.spyOn(X509Certificate.prototype, "verify"),
    ...["getPeerCertificate", "getX509Certificate", "getPeerX509Certificate"].map((name) =>
      vi.spyOn(TLSSocket.prototype, name),
    ),
  ];
  for (let count = 0; count < 3; count++)
    await requestOverTls(port, (target) => tls.connect({ ...target, cert, key: KEY, rejectUnauthorized: false }));
  // `requestOverTls` formats the server's certificate.
  expect(spies.map(({ mock }) => mock.calls.length)).toEqual(expected);
});

test.each([
  ["it has expired", () => vi.spyOn(nodeClock, "unixMs").mockReturnValue(Date.UTC(2050, 0)), "has expired"],
  [
    "its CA is replaced by one of the same name",
    (caFile: string) => writeFileSync(caFile, NAMESAKE + "\n"),
    "unknown authority",
  ],
])("rejects a chain that was accepted before once %s", async (_name, change, message) => {
  const files = memberFiles();
  const { port, rejections } = await listenTls(files);
  await requestOverTls(port, client);
  change(files.trustedCaFile);
  await expect(requestOverTls(port, client)).rejects.toThrow();
  expect(rejections).toEqual([expect.stringContaining(message)]);
});

test("recalls only the most recent chains that were accepted, and only by all their bytes", () => {
  const { trustedCaFile: caFile } = memberFiles();
  const material = new ReloadingTlsMaterial(
    { certFile: undefined, keyFile: undefined, caFile, protocol: {} },
    silentLogger,
  );
  const verifier = new CertificateVerifier(material, CLIENT_AUTH);
  const present = (chain: readonly Buffer[]): void => void verifier.verify(readPresentedChain(chain));
  const chain = [der(LEAF), der(INTERMEDIATE)];
  present(chain);
  present([der(LEAF)]);
  for (const other of [[der(LEAF)], [der(LEAF), der(ROOT)], [...chain, der(ROOT)]])
    expect(verifier.recall(other)).toBeUndefined();
  for (let count = 1; count <= MAX_RECALLED_CHAINS; count++) {
    expect(verifier.recall(chain)).toBeDefined();
    present([der(forge(member, root, [LOOPBACK_SAN_EXTENSION]))]);
  }
  expect(verifier.recall(chain)).toBeUndefined();
});

test.each([
  ["completes a lone certificate's chain once", [LEAF], [ROOT, INTERMEDIATE], [LEAF, INTERMEDIATE, ROOT]],
  ["completes a chain as far as the CAs go", [LEAF], [INTERMEDIATE], [LEAF, INTERMEDIATE]],
  ["keeps a chain that the file gives", [LEAF, INTERMEDIATE], [ROOT], [LEAF, INTERMEDIATE]],
  ["leaves a choice between issuers to OpenSSL", [LEAF], [INTERMEDIATE, ROOT, NAMESAKE], [LEAF]],
])("%s", (_name, certificates, ca, expected) => {
  const create = vi.spyOn(tls, "createSecureContext");
  syncBuiltinESMExports();
  buildSecureContext({ cert: certificates.join(""), key: KEY, ca });
  expect(create.mock.calls.map(([options]) => options?.cert)).toEqual([expected.join("")]);
});
