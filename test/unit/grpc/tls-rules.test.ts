import { copyFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { clientTls, type TlsFiles } from "../../../server/host/tls/tls-files.ts";
import { RSA, TestAuthority } from "../../support/certificates.ts";
import { silentLogger } from "../../support/peer-member.ts";
import { tempFolder } from "../../support/temp-folder.ts";
import { askTls, listenTls } from "../../support/tls-port.ts";
import { waitUntil } from "../../support/wait-until.ts";

async function world() {
  const folder = tempFolder();
  const authority = await TestAuthority.make(folder, "good");
  const trusted = { trustedCaFile: authority.caFile };
  const server = { ...(await authority.issue("server", ["127.0.0.1", "localhost"])), ...trusted };
  const caller = async (name: string, hosts: readonly string[], rules: Partial<TlsFiles> = {}) => {
    const own = await authority.issue(name, hosts);
    return clientTls({ ...own, ...trusted, ...rules }, silentLogger);
  };
  return { folder, authority, server, caller };
}

test("only callers whose certificate has one of the allowed common names are served", async () => {
  const { server, caller } = await world();
  const { port, rejections } = await listenTls({ ...server, allowedCommonNames: ["alice", "bob"] });
  expect(await askTls(port, await caller("bob", []))).toBe("server");
  await expect(askTls(port, await caller("eve", []))).rejects.toThrow();
  expect(rejections).toEqual(["client certificate authentication failed"]);
});

test.each([
  ["a host", "one.example.com"],
  ["an address", "10.1.1.1"],
])("only callers whose certificate names %s that is allowed are served", async (_what, allowed) => {
  const { server, caller } = await world();
  const { port, rejections } = await listenTls({ ...server, allowedHostnames: ["nobody.example.com", allowed] });
  expect(await askTls(port, await caller("named", [allowed]))).toBe("server");
  await expect(askTls(port, await caller(allowed, ["two.example.com"]))).rejects.toThrow();
  expect(rejections).toEqual(["client certificate authentication failed"]);
});

test("a member that calls demands the allowed names of whom it calls, who learns that it was refused", async () => {
  const { server, caller } = await world();
  const { port, rejections } = await listenTls(server);
  const strict = await caller("strict", [], { allowedCommonNames: ["somebody"] });
  await expect(askTls(port, strict)).rejects.toThrow("client certificate authentication failed");
  await waitUntil("a rejection", () => rejections[0]);
  expect(rejections[0]).toContain("remote error: tls: bad certificate");
});

test("a caller whose certificate nobody vouches for is refused, and the log says why", async () => {
  const { server } = await world();
  const { port, rejections } = await listenTls(server);
  const stranger = await TestAuthority.make(tempFolder(), "stranger");
  const own = { ...(await stranger.issue("caller", [])), trustedCaFile: server.trustedCaFile };
  await expect(askTls(port, clientTls(own, silentLogger))).rejects.toThrow();
  expect(rejections).toEqual([expect.stringContaining("failed to verify certificate")]);
});

test("a revoked certificate is refused from the moment that the list says so; without the list nobody gets in", async () => {
  const { folder, authority, server, caller } = await world();
  const crlFile = join(folder, "revoked.crl");
  await authority.revoke(crlFile, []);
  const { port, rejections } = await listenTls({ ...server, crlFile });
  const good = await caller("fine", []);
  const bad = await caller("bad", []);
  expect(await askTls(port, bad)).toBe("server");
  const list = join(folder, "new.crl");
  await authority.revoke(list, [{ certFile: join(folder, "bad.pem"), keyFile: "" }]);
  copyFileSync(list, crlFile);
  await expect(askTls(port, bad)).rejects.toThrow();
  expect(await askTls(port, good)).toBe("server");
  rmSync(crlFile);
  await expect(askTls(port, good)).rejects.toThrow();
  expect(rejections[0]).toMatch(/^transport: certificate serial [0-9a-f]+ revoked$/);
  expect(rejections[1]).toMatch(/cannot read the certificate revocation list .*revoked\.crl/);
});

test("a caller's certificate has to fit the address it calls from, where that is asked", async () => {
  const { server, caller } = await world();
  const { port, rejections } = await listenTls({ ...server, checksCallerAddress: true });
  expect(await askTls(port, await caller("here", ["127.0.0.1"]))).toBe("server");
  await expect(askTls(port, await caller("elsewhere", ["10.0.0.1"]))).rejects.toThrow();
  expect(rejections).toEqual(["x509: certificate is valid for 10.0.0.1, not 127.0.0.1"]);
});

test("only the cipher suites and versions that were asked for are spoken", async () => {
  const { server, caller } = await world();
  const ciphers = ["ECDHE-ECDSA-AES256-GCM-SHA384", "ECDHE-RSA-RC4-SHA"];
  const { port } = await listenTls({ ...server, ciphers, maxVersion: "TLSv1.2" });
  const speak = async (protocol: Partial<TlsFiles>) => askTls(port, await caller("caller", [], protocol));
  expect(await speak({})).toBe("server");
  expect(await speak({ ciphers: ["ECDHE-ECDSA-AES256-GCM-SHA384"] })).toBe("server");
  await expect(speak({ ciphers: ["ECDHE-ECDSA-AES128-GCM-SHA256"] })).rejects.toThrow(/handshake failure/);
  await expect(speak({ minVersion: "TLSv1.3" })).rejects.toThrow(/protocol version/);
});

test("a key exchange without forward secrecy is only spoken where it was asked for", async () => {
  const { authority, server, caller } = await world();
  const files = { ...server, ...(await authority.issue("rsa", ["127.0.0.1"], "rsa", RSA)) };
  const speak = async ({ port }: { readonly port: number }, cipher: string) =>
    askTls(port, await caller("caller", [], { ciphers: [cipher], maxVersion: "TLSv1.2" }));
  const byDefault = await listenTls(files);
  expect(await speak(byDefault, "ECDHE-RSA-AES128-GCM-SHA256")).toBe("rsa");
  expect(await speak(byDefault, "ECDHE-RSA-AES256-SHA")).toBe("rsa");
  await expect(speak(byDefault, "AES128-GCM-SHA256")).rejects.toThrow(/handshake failure/);
  await expect(speak(byDefault, "AES256-SHA")).rejects.toThrow(/handshake failure/);
  expect(await speak(await listenTls({ ...files, ciphers: ["AES128-GCM-SHA256"] }), "AES128-GCM-SHA256")).toBe("rsa");
});
