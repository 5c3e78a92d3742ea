import { X509Certificate } from "node:crypto";
import { readFileSync, rmSync, statSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { nodeClock } from "#/server/lib/system/node-clock.ts";
import { ensureSelfSignedCertificate } from "#/server/security/x509/self-signed.ts";
import { peerCalls } from "#/server/consensus/transport/peer-calls.ts";
import { PeerClient } from "#/server/consensus/transport/peer-client.ts";
import { clientTls } from "#/server/security/tls/tls-files.ts";
import { serverOptions } from "#/test/support/tls/tls-port.ts";
import { connectedPair, heartbeat, silentLogger } from "#/test/support/network/peer-member.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";

function createCertificate(folder: string, validityYears = 1) {
  return ensureSelfSignedCertificate({
    folder,
    hosts: ["127.0.0.1", "localhost", "::1", ""],
    validityYears,
    clock: nodeClock,
    logger: silentLogger,
  });
}

test("creates a certificate for the given hosts and validity, with a key that only the owner can read", async () => {
  const folder = join(tempFolder(), "fixtures/client");
  const { certFile, keyFile } = await createCertificate(folder, 3);
  expect([certFile, keyFile]).toEqual([join(folder, "cert.pem"), join(folder, "key.pem")]);
  expect(statSync(keyFile).mode & 0o777).toBe(0o600);
  const certificate = new X509Certificate(readFileSync(certFile));
  for (const host of ["127.0.0.1", "::1"]) expect(certificate.checkIP(host)).toBe(host);
  expect(certificate.checkHost("localhost")).toBe("localhost");
  expect(certificate.subject).toBe("O=etcd");
  const years = (Date.parse(certificate.validTo) - Date.parse(certificate.validFrom)) / (365 * 86_400_000);
  expect(years).toBeCloseTo(3, 3);
});

test("reuses an existing certificate, but creates a new one if only the key exists", async () => {
  const folder = tempFolder();
  const { certFile } = await createCertificate(folder);
  const first = readFileSync(certFile, "utf8");
  await createCertificate(folder);
  expect(readFileSync(certFile, "utf8")).toBe(first);
  rmSync(certFile);
  await createCertificate(folder);
  expect(readFileSync(certFile, "utf8")).not.toBe(first);
});

test("rejects a validity of zero years", async () => {
  await expect(createCertificate(tempFolder(), 0)).rejects.toThrow("greater than 0");
});

test("members with self-signed certificates connect without verification", async () => {
  const files = await createCertificate(tempFolder());
  const server = serverOptions(files);
  const client = clientTls(files, silentLogger, { isVerified: false });
  const dialTimeoutMs = 30_000;
  const [sender, receiver] = await connectedPair({ tls: { server, client } });
  sender.network.send([heartbeat(4)]);
  await expect.poll(() => receiver.handlers.received).toMatchObject([{ commit: 4 }]);
  const calls = peerCalls({
    client: new PeerClient({ tls: client, clock: nodeClock, dialTimeoutMs }),
    clock: nodeClock,
  });
  expect(await calls.version([receiver.url], dialTimeoutMs)).toMatchObject({ etcdserver: "3.6.16" });
});
