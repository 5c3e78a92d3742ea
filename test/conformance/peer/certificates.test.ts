import { execFile } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { createServer } from "node:tls";
import { expect, onTestFinished, test } from "vitest";
import { clientTls, type TlsConnect } from "../../../server/host/tls/tls-files.ts";
import { CERTIFICATE_CASES, keyText, type CertificateCase, type Made } from "../../support/certificate-cases.ts";
import { TestAuthority, type CertificateFiles } from "../../support/certificates.ts";
import { etcdBinary, startEtcd } from "../../support/etcd-binaries.ts";
import { silentLogger } from "../../support/peer-member.ts";
import { tempFolder } from "../../support/temp-folder.ts";
import { listenTls } from "../../support/tls-port.ts";

interface World {
  /** Everybody whom one of the cases trusts, and who vouches for `server`. */
  readonly trustedCaFile: string;
  readonly server: CertificateFiles;
  readonly filesOf: (one: CertificateCase) => CertificateFiles;
}

async function world(): Promise<World> {
  const folder = tempFolder();
  const authority = await TestAuthority.make(folder, "servers");
  const files = new Map<CertificateCase, CertificateFiles>();
  const trusted = [readFileSync(authority.caFile, "latin1")];
  for (const [index, one] of CERTIFICATE_CASES.entries()) {
    const chain = await one.make();
    const [certFile, keyFile] = [join(folder, `${String(index)}.pem`), join(folder, `${String(index)}-key.pem`)];
    writeFileSync(certFile, [chain.own, ...chain.sent].map(pem).join("\n"));
    writeFileSync(keyFile, await keyText(chain.own));
    files.set(one, { certFile, keyFile });
    writeFileSync(`${certFile}.ca`, [trusted[0], ...chain.trusted.map(pem)].join("\n"));
    trusted.push(...chain.trusted.map(pem));
  }
  const trustedCaFile = join(folder, "trusted.pem");
  writeFileSync(trustedCaFile, trusted.join("\n"));
  const server = await authority.issue("server", ["127.0.0.1", "localhost"]);
  return { trustedCaFile, server, filesOf: (one) => files.get(one) ?? { certFile: "", keyFile: "" } };
}

const pem = ({ certificate }: Made): string => certificate.toString("pem");

/** What a table of all cases should say, and what it says. */
async function table(judge: (one: CertificateCase) => Promise<boolean>): Promise<readonly string[]> {
  const lines: string[] = [];
  for (const one of CERTIFICATE_CASES) lines.push(`${one.name}: ${(await judge(one)) ? "good" : "refused"}`);
  return lines;
}

function isAnswered(port: number, connect: TlsConnect): Promise<boolean> {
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

test("a caller's certificate is good where it is for etcd", async () => {
  const { trustedCaFile, server, filesOf } = await world();
  const client = (one: CertificateCase, maxVersion?: "TLSv1.2"): TlsConnect =>
    clientTls({ ...filesOf(one), trustedCaFile, maxVersion }, silentLogger);
  const expected = await table((one) => Promise.resolve(one.asClient));
  const flags = [`--peer-cert-file=${server.certFile}`, `--peer-key-file=${server.keyFile}`];
  const etcd = await startEtcd(tempFolder(), ...flags, `--peer-trusted-ca-file=${trustedCaFile}`);
  const theirs = Number(new URL(etcd.peerUrl).port);
  expect(await table((one) => isAnswered(theirs, client(one)))).toEqual(expected);
  const ours = await listenTls({ ...server, trustedCaFile });
  expect(await table((one) => isAnswered(ours.port, client(one)))).toEqual(expected);
  // OpenSSL has the authorities only if no two have signed each other, and TLS 1.2 sends chains in another form.
  const alone = (one: CertificateCase) => listenTls({ ...server, trustedCaFile: `${filesOf(one).certFile}.ca` });
  expect(await table(async (one) => isAnswered((await alone(one)).port, client(one, "TLSv1.2")))).toEqual(expected);
});

/** Whether somebody who is led to a server with the certificate of a case says anything to it. */
async function isSpokenTo({ certFile, keyFile }: CertificateFiles, call: (port: number) => void): Promise<boolean> {
  const identity = { cert: readFileSync(certFile), key: readFileSync(keyFile), ciphers: "DEFAULT:@SECLEVEL=0" };
  const listener = createServer({ ...identity, ALPNProtocols: ["h2", "http/1.1"] });
  await new Promise<void>((resolve) => listener.listen(0, "127.0.0.1", resolve));
  const verdict = new Promise<boolean>((resolve) => {
    listener.on("tlsClientError", () => resolve(false));
    listener.on("secureConnection", (socket) => {
      socket.on("error", () => undefined);
      socket.on("data", () => resolve(true));
      socket.on("close", () => resolve(false));
    });
  });
  call((listener.address() as AddressInfo).port);
  return verdict.finally(() => listener.close());
}

function callAsEtcdctl(port: number, trustedCaFile: string): void {
  const flags = ["--endpoints", `https://localhost:${String(port)}`, "--cacert", trustedCaFile];
  const etcdctl = execFile(etcdBinary("etcdctl"), [...flags, "--command-timeout=2s", "get", "a"], () => undefined);
  onTestFinished(() => void etcdctl.kill());
}

test("a server's certificate is good where it is for etcd's client, and no other server is told anything", async () => {
  const { trustedCaFile, filesOf } = await world();
  const expected = await table((one) => Promise.resolve(one.asServer));
  expect(await table((one) => isSpokenTo(filesOf(one), (port) => callAsEtcdctl(port, trustedCaFile)))).toEqual(
    expected,
  );
  const connect = clientTls({ certFile: undefined, keyFile: undefined, trustedCaFile }, silentLogger);
  // What is written before the certificate is known waits, too.
  const call = (port: number): void => {
    const socket = connect({ host: "127.0.0.1", port });
    socket.on("error", () => undefined);
    socket.write("a secret");
  };
  expect(await table((one) => isSpokenTo(filesOf(one), call))).toEqual(expected);
});
