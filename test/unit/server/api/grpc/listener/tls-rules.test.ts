import { copyFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { clientTls, type TlsFiles } from "#/server/security/tls/tls-files.ts";
import { RSA, TestCA } from "#/test/support/tls/certificates.ts";
import { silentLogger } from "#/test/support/network/peer-member.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";
import { requestOverTls, listenTls } from "#/test/support/tls/tls-port.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";

async function setUp() {
  const folder = tempFolder();
  const ca = await TestCA.make(folder, "good");
  const trusted = { trustedCaFile: ca.caFile };
  const server = { ...(await ca.issue("server", ["127.0.0.1", "localhost"])), ...trusted };
  const createClient = async (name: string, hosts: readonly string[], rules: Partial<TlsFiles> = {}) => {
    const certificate = await ca.issue(name, hosts);
    return clientTls({ ...certificate, ...trusted, ...rules }, silentLogger);
  };
  return { folder, ca, server, createClient };
}

test("accepts only clients whose certificate has an allowed common name", async () => {
  const { server, createClient } = await setUp();
  const { port, rejections } = await listenTls({ ...server, allowedCommonNames: ["alice", "bob"] });
  expect(await requestOverTls(port, await createClient("bob", []))).toBe("server");
  await expect(requestOverTls(port, await createClient("eve", []))).rejects.toThrow();
  expect(rejections).toEqual(["client certificate authentication failed"]);
});

test.each([
  ["hostname", "one.example.com"],
  ["IP address", "10.1.1.1"],
])("accepts only clients whose certificate contains an allowed %s", async (_label, allowed) => {
  const { server, createClient } = await setUp();
  const { port, rejections } = await listenTls({ ...server, allowedHostnames: ["nobody.example.com", allowed] });
  expect(await requestOverTls(port, await createClient("named", [allowed]))).toBe("server");
  await expect(requestOverTls(port, await createClient(allowed, ["two.example.com"]))).rejects.toThrow();
  expect(rejections).toEqual(["client certificate authentication failed"]);
});

test("a connecting member checks the server's certificate against the allowed names, and abandons the connection on a mismatch", async () => {
  const { server, createClient } = await setUp();
  let isAbandoned;
  const { port } = await listenTls(server, () => (isAbandoned = true));
  const strictClient = await createClient("strict", [], { allowedCommonNames: ["somebody"] });
  await expect(requestOverTls(port, strictClient)).rejects.toThrow("client certificate authentication failed");
  expect(await waitUntil("the server notices", () => isAbandoned)).toBe(true);
});

test("rejects a client certificate from an untrusted CA and reports the reason", async () => {
  const { server } = await setUp();
  const { port, rejections } = await listenTls(server);
  const untrustedCA = await TestCA.make(tempFolder(), "stranger");
  const certificate = { ...(await untrustedCA.issue("caller", [])), trustedCaFile: server.trustedCaFile };
  await expect(requestOverTls(port, clientTls(certificate, silentLogger))).rejects.toThrow();
  expect(rejections).toEqual([expect.stringContaining("failed to verify certificate")]);
});

test("rejects a certificate as soon as the CRL lists it, and rejects all clients if the CRL is missing", async () => {
  const { folder, ca, server, createClient } = await setUp();
  const crlFile = join(folder, "revoked.crl");
  await ca.revoke(crlFile, []);
  const { port, rejections } = await listenTls({ ...server, crlFile });
  const validClient = await createClient("fine", []);
  const revokedClient = await createClient("bad", []);
  expect(await requestOverTls(port, revokedClient)).toBe("server");
  const newCrlFile = join(folder, "new.crl");
  await ca.revoke(newCrlFile, [{ certFile: join(folder, "bad.pem"), keyFile: "" }]);
  copyFileSync(newCrlFile, crlFile);
  await expect(requestOverTls(port, revokedClient)).rejects.toThrow();
  expect(await requestOverTls(port, validClient)).toBe("server");
  rmSync(crlFile);
  await expect(requestOverTls(port, validClient)).rejects.toThrow();
  expect(rejections[0]).toMatch(/^transport: certificate serial [0-9a-f]+ revoked$/);
  expect(rejections[1]).toMatch(/cannot read the certificate revocation list .*revoked\.crl/);
});

test("requires the certificate to match the client's address if that check is enabled", async () => {
  const { server, createClient } = await setUp();
  const { port, rejections } = await listenTls({ ...server, checksCallerAddress: true });
  expect(await requestOverTls(port, await createClient("here", ["127.0.0.1"]))).toBe("server");
  await expect(requestOverTls(port, await createClient("elsewhere", ["10.0.0.1"]))).rejects.toThrow();
  expect(rejections).toEqual(["x509: certificate is valid for 10.0.0.1, not 127.0.0.1"]);
});

test("negotiates only the configured cipher suites and TLS versions", async () => {
  const { server, createClient } = await setUp();
  const ciphers = ["ECDHE-ECDSA-AES256-GCM-SHA384", "ECDHE-RSA-RC4-SHA"];
  const { port } = await listenTls({ ...server, ciphers, maxVersion: "TLSv1.2" });
  const handshake = async (protocol: Partial<TlsFiles>) =>
    requestOverTls(port, await createClient("caller", [], protocol));
  expect(await handshake({})).toBe("server");
  expect(await handshake({ ciphers: ["ECDHE-ECDSA-AES256-GCM-SHA384"] })).toBe("server");
  await expect(handshake({ ciphers: ["ECDHE-ECDSA-AES128-GCM-SHA256"] })).rejects.toThrow(/handshake failure/);
  await expect(handshake({ minVersion: "TLSv1.3" })).rejects.toThrow(/protocol version/);
});

test("allows a key exchange without forward secrecy only if it is configured", async () => {
  const { ca, server, createClient } = await setUp();
  const files = { ...server, ...(await ca.issue("rsa", ["127.0.0.1"], "rsa", RSA)) };
  const handshake = async ({ port }: { readonly port: number }, cipher: string) =>
    requestOverTls(port, await createClient("caller", [], { ciphers: [cipher], maxVersion: "TLSv1.2" }));
  const byDefault = await listenTls(files);
  expect(await handshake(byDefault, "ECDHE-RSA-AES128-GCM-SHA256")).toBe("rsa");
  expect(await handshake(byDefault, "ECDHE-RSA-AES256-SHA")).toBe("rsa");
  await expect(handshake(byDefault, "AES128-GCM-SHA256")).rejects.toThrow(/handshake failure/);
  await expect(handshake(byDefault, "AES256-SHA")).rejects.toThrow(/handshake failure/);
  expect(await handshake(await listenTls({ ...files, ciphers: ["AES128-GCM-SHA256"] }), "AES128-GCM-SHA256")).toBe(
    "rsa",
  );
});
