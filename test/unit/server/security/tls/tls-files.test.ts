import { once } from "node:events";
import { appendFileSync, copyFileSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { connect } from "node:tls";
import { expect, test } from "vitest";
import { clientTls, ServerTls, type TlsConnect, type TlsFiles } from "#/server/security/tls/tls-files.ts";
import { TlsFileError } from "#/server/security/tls/tls-material.ts";
import { TestCA, type CertificateFiles } from "#/test/support/tls/certificates.ts";
import { silentLogger } from "#/test/support/network/peer-member.ts";
import { requestOverTls, listenTls } from "#/test/support/tls/tls-port.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";

async function createCertificates(): Promise<{ folder: string; ca: TestCA; server: CertificateFiles }> {
  const folder = tempFolder();
  const ca = await TestCA.make(folder, "good");
  return { folder, ca, server: await ca.issue("server", ["127.0.0.1", "localhost"]) };
}

const client = (files: Partial<TlsFiles>): TlsConnect =>
  clientTls({ certFile: undefined, keyFile: undefined, ...files }, silentLogger);

test("a client connects only if it trusts the server's CA", async () => {
  const { folder, ca, server } = await createCertificates();
  const other = await TestCA.make(folder, "other");
  const { port } = await listenTls(server);
  expect(await requestOverTls(port, client({ trustedCaFile: ca.caFile }))).toBe("server");
  await expect(requestOverTls(port, client({ trustedCaFile: other.caFile }))).rejects.toThrow(
    "signed by unknown authority",
  );
  await expect(requestOverTls(port, client({}))).rejects.toThrow("signed by unknown authority");
});

test("the server's certificate must name the requested host", async () => {
  const { ca, server } = await createCertificates();
  const elsewhere = await ca.issue("elsewhere", ["example.org"]);
  const trustingClient = client({ trustedCaFile: ca.caFile });
  await expect(requestOverTls((await listenTls(elsewhere)).port, trustingClient)).rejects.toThrow("127.0.0.1");
  expect(await requestOverTls((await listenTls(elsewhere)).port, trustingClient, "example.org")).toBe("elsewhere");
  expect(await requestOverTls((await listenTls(server)).port, trustingClient, "localhost")).toBe("server");
});

test("with a trusted CA, the server requires a client certificate signed by that CA", async () => {
  const { folder, ca, server } = await createCertificates();
  const trustedCaFile = ca.caFile;
  const { port } = await listenTls({ ...server, trustedCaFile });
  const issued = await ca.issue("client", []);
  const foreign = await (await TestCA.make(folder, "foreign")).issue("stranger", []);
  expect(await requestOverTls(port, client({ ...issued, trustedCaFile }))).toBe("server");
  await expect(requestOverTls(port, client({ trustedCaFile }))).rejects.toThrow();
  await expect(requestOverTls(port, client({ ...foreign, trustedCaFile }))).rejects.toThrow();
});

test("presents the separate client certificate on outgoing connections", async () => {
  const { ca, server } = await createCertificates();
  const trustedCaFile = ca.caFile;
  const { port } = await listenTls({ ...server, trustedCaFile, clientCertAuth: true });
  const issued = await ca.issue("client", []);
  const untrusted = await (await TestCA.make(tempFolder(), "foreign")).issue("stranger", []);
  const files = { ...untrusted, clientCertFile: issued.certFile, clientKeyFile: issued.keyFile, trustedCaFile };
  expect(await requestOverTls(port, clientTls(files, silentLogger))).toBe("server");
});

test("rejects renegotiation, in which a client could present a different certificate from the verified one", async () => {
  const { port } = await listenTls((await createCertificates()).server);
  const socket = connect({ port, host: "127.0.0.1", maxVersion: "TLSv1.2", rejectUnauthorized: false }).resume();
  await once(socket, "secureConnect");
  await new Promise(setImmediate);
  const outcome = await new Promise((resolve) => {
    socket.on("error", resolve);
    socket.renegotiate({}, resolve);
  });
  expect(outcome).toMatchObject({ code: "ERR_SSL_NO_RENEGOTIATION" });
});

test("versions below TLS 1.2 are refused", async () => {
  const { server } = await createCertificates();
  const { port } = await listenTls(server);
  const legacyOptions = { minVersion: "TLSv1", maxVersion: "TLSv1.1", ciphers: "ALL:@SECLEVEL=0" } as const;
  const legacyClient: TlsConnect = (options) => connect({ ...options, ...legacyOptions, rejectUnauthorized: false });
  await expect(requestOverTls(port, legacyClient)).rejects.toThrow(/protocol version/);
});

test("new connections use a replaced certificate, or the last valid one if the file is broken", async () => {
  const { ca, server } = await createCertificates();
  const { port } = await listenTls(server);
  const trustingClient = clientTls({ certFile: undefined, keyFile: undefined, trustedCaFile: ca.caFile }, silentLogger);
  expect(await requestOverTls(port, trustingClient)).toBe("server");
  await ca.issue("server", ["127.0.0.1"], "renewed");
  expect(await requestOverTls(port, trustingClient)).toBe("renewed");
  appendFileSync(server.certFile, `\n${readFileSync(ca.caFile, "latin1").slice(0, 300)}`);
  expect(await requestOverTls(port, trustingClient)).toBe("renewed");
  writeFileSync(server.certFile, "half a certif");
  expect(await requestOverTls(port, trustingClient)).toBe("renewed");
  rmSync(server.certFile);
  symlinkSync(server.certFile, server.certFile);
  expect(await requestOverTls(port, trustingClient)).toBe("renewed");
  rmSync(server.certFile);
  await ca.issue("server", ["127.0.0.1"], "again");
  expect(await requestOverTls(port, trustingClient)).toBe("again");
});

test("serves a replaced certificate on every port, not only on the first one that gets a connection", async () => {
  const { ca, server } = await createCertificates();
  const tls = new ServerTls(server, silentLogger);
  const ports = [await listenTls(tls), await listenTls(tls)];
  for (const name of ["renewed", "again"]) {
    await ca.issue("server", ["127.0.0.1"], name);
    for (const { port } of ports) expect(await requestOverTls(port, client({ trustedCaFile: ca.caFile }))).toBe(name);
  }
});

test("a client's new connections use a replaced CA file", async () => {
  const { folder, ca, server } = await createCertificates();
  const { port } = await listenTls(server);
  const other = await TestCA.make(folder, "other");
  const caFile = join(folder, "ca.pem");
  copyFileSync(other.caFile, caFile);
  const trustingClient = clientTls({ certFile: undefined, keyFile: undefined, trustedCaFile: caFile }, silentLogger);
  await expect(requestOverTls(port, trustingClient)).rejects.toThrow();
  copyFileSync(ca.caFile, caFile);
  expect(await requestOverTls(port, trustingClient)).toBe("server");
});

test.each<
  [string, (files: CertificateFiles & { readonly empty: string; readonly other: CertificateFiles }) => TlsFiles, RegExp]
>([
  [
    "the certificate file is missing",
    ({ keyFile }) => ({ certFile: "/nowhere/cert.pem", keyFile }),
    /cannot read the certificate file.*\/nowhere\/cert\.pem/,
  ],
  ["no key file is given", ({ certFile }) => ({ certFile, keyFile: undefined }), /must be given together/],
  [
    "the certificate file contains no certificate",
    ({ empty, keyFile }) => ({ certFile: empty, keyFile }),
    /no PEM certificate.*empty\.pem/,
  ],
  [
    "the key file contains no key",
    ({ certFile, empty }) => ({ certFile, keyFile: empty }),
    /no unencrypted PEM private key.*empty\.pem/,
  ],
  [
    "the key belongs to another certificate",
    ({ certFile, other }) => ({ certFile, keyFile: other.keyFile }),
    /does not match the certificate in .*server\.pem.*other-key\.pem/,
  ],
  [
    "the CA file contains no certificate",
    ({ certFile, keyFile, empty }) => ({ certFile, keyFile, trustedCaFile: empty }),
    /CA file contains no PEM certificate.*empty\.pem/,
  ],
])("throws a descriptive error if %s", async (_name, selectFiles, message) => {
  const { folder, ca, server } = await createCertificates();
  const empty = join(folder, "empty.pem");
  writeFileSync(empty, "nothing");
  const files = selectFiles({ ...server, empty, other: await ca.issue("other", []) });
  expect(() => new ServerTls(files, silentLogger)).toThrow(TlsFileError);
  expect(() => new ServerTls(files, silentLogger)).toThrow(message);
});
