import { execFile } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { createServer } from "node:tls";
import { expect, onTestFinished, test } from "vitest";
import { clientTls, type TlsConnect } from "#/server/security/tls/tls-files.ts";
import {
  CERTIFICATE_CASES,
  privateKeyPem,
  type CertificateCase,
  type CertificateWithKey,
} from "#/test/support/tls/certificate-cases.ts";
import { TestCA, type CertificateFiles } from "#/test/support/tls/certificates.ts";
import { etcdBinary } from "#/test/support/members/etcd-binaries.ts";
import { startEtcd } from "#/test/support/members/start-members.ts";
import { silentLogger } from "#/test/support/network/peer-member.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";
import { listenTls } from "#/test/support/tls/tls-port.ts";

interface CertificateFixture {
  /** A bundle of the trusted CAs of all test cases, plus the CA that signed the `server` certificate. */
  readonly trustedCaFile: string;
  readonly server: CertificateFiles;
  readonly filesOf: (testCase: CertificateCase) => CertificateFiles;
}

async function createFixture(): Promise<CertificateFixture> {
  const folder = tempFolder();
  const ca = await TestCA.make(folder, "servers");
  const files = new Map<CertificateCase, CertificateFiles>();
  const trusted = [readFileSync(ca.caFile, "latin1")];
  for (const [index, testCase] of CERTIFICATE_CASES.entries()) {
    const chain = await testCase.make();
    const [certFile, keyFile] = [join(folder, `${String(index)}.pem`), join(folder, `${String(index)}-key.pem`)];
    writeFileSync(certFile, [chain.own, ...chain.sent].map(toPem).join("\n"));
    writeFileSync(keyFile, await privateKeyPem(chain.own));
    files.set(testCase, { certFile, keyFile });
    writeFileSync(`${certFile}.ca`, [trusted[0], ...chain.trusted.map(toPem)].join("\n"));
    trusted.push(...chain.trusted.map(toPem));
  }
  const trustedCaFile = join(folder, "trusted.pem");
  writeFileSync(trustedCaFile, trusted.join("\n"));
  const server = await ca.issue("server", ["127.0.0.1", "localhost"]);
  return { trustedCaFile, server, filesOf: (testCase) => files.get(testCase) ?? { certFile: "", keyFile: "" } };
}

const toPem = ({ certificate }: CertificateWithKey): string => certificate.toString("pem");

/** Returns one line per case that states whether `isAccepted` accepts it. */
async function checkAllCases(isAccepted: (testCase: CertificateCase) => Promise<boolean>): Promise<readonly string[]> {
  const lines: string[] = [];
  for (const testCase of CERTIFICATE_CASES)
    lines.push(`${testCase.name}: ${(await isAccepted(testCase)) ? "good" : "refused"}`);
  return lines;
}

function getsResponse(port: number, connect: TlsConnect): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect({ host: "127.0.0.1", port });
    socket.on("error", () => undefined);
    socket.on("close", () => resolve(false));
    socket.on("data", () => {
      resolve(true);
      socket.destroy();
    });
    socket.write("GET /version HTTP/1.1\r\nHost: x\r\n\r\n");
  });
}

test("accepts the same client certificates as etcd", async () => {
  const { trustedCaFile, server, filesOf } = await createFixture();
  const client = (testCase: CertificateCase, maxVersion?: "TLSv1.2"): TlsConnect =>
    clientTls({ ...filesOf(testCase), trustedCaFile, maxVersion }, silentLogger);
  const expected = await checkAllCases((testCase) => Promise.resolve(testCase.asClient));
  const flags = [`--peer-cert-file=${server.certFile}`, `--peer-key-file=${server.keyFile}`];
  const etcd = await startEtcd(tempFolder(), ...flags, `--peer-trusted-ca-file=${trustedCaFile}`);
  const etcdPort = Number(new URL(etcd.peerUrl).port);
  expect(await checkAllCases((testCase) => getsResponse(etcdPort, client(testCase)))).toEqual(expected);
  const kvorumListener = await listenTls({ ...server, trustedCaFile });
  expect(await checkAllCases((testCase) => getsResponse(kvorumListener.port, client(testCase)))).toEqual(expected);
  // Repeat with only each case's own CAs, because Kvorum passes the CAs to OpenSSL only if they do not cross-sign each
  // other. Use TLS 1.2 this time, because it sends certificate chains in a different format.
  const listenWithCaseCAs = (testCase: CertificateCase) =>
    listenTls({ ...server, trustedCaFile: `${filesOf(testCase).certFile}.ca` });
  expect(
    await checkAllCases(async (testCase) =>
      getsResponse((await listenWithCaseCAs(testCase)).port, client(testCase, "TLSv1.2")),
    ),
  ).toEqual(expected);
});

/**
 * Starts a TLS server with the given certificate and passes its port to `call`, which runs a client. Returns whether
 * that client sent any data.
 */
async function receivesData({ certFile, keyFile }: CertificateFiles, call: (port: number) => void): Promise<boolean> {
  const identity = { cert: readFileSync(certFile), key: readFileSync(keyFile), ciphers: "DEFAULT:@SECLEVEL=0" };
  const listener = createServer({ ...identity, ALPNProtocols: ["h2", "http/1.1"] });
  await new Promise<void>((resolve) => listener.listen(0, "127.0.0.1", resolve));
  const result = new Promise<boolean>((resolve) => {
    listener.on("tlsClientError", () => resolve(false));
    listener.on("secureConnection", (socket) => {
      socket.on("error", () => undefined);
      socket.on("data", () => resolve(true));
      socket.on("close", () => resolve(false));
    });
  });
  call((listener.address() as AddressInfo).port);
  return result.finally(() => listener.close());
}

function callWithEtcdctl(port: number, trustedCaFile: string): void {
  const flags = ["--endpoints", `https://localhost:${String(port)}`, "--cacert", trustedCaFile];
  const etcdctl = execFile(etcdBinary("etcdctl"), [...flags, "--command-timeout=2s", "get", "a"], () => undefined);
  onTestFinished(() => void etcdctl.kill());
}

test("accepts the same server certificates as etcd's client, and sends no data to a rejected server", async () => {
  const { trustedCaFile, filesOf } = await createFixture();
  const expected = await checkAllCases((testCase) => Promise.resolve(testCase.asServer));
  expect(
    await checkAllCases((testCase) => receivesData(filesOf(testCase), (port) => callWithEtcdctl(port, trustedCaFile))),
  ).toEqual(expected);
  const connect = clientTls({ certFile: undefined, keyFile: undefined, trustedCaFile }, silentLogger);
  // The client must also withhold data that is written before it has verified the certificate.
  const call = (port: number): void => {
    const socket = connect({ host: "127.0.0.1", port });
    socket.on("error", () => undefined);
    socket.write("a secret");
  };
  expect(await checkAllCases((testCase) => receivesData(filesOf(testCase), call))).toEqual(expected);
});
