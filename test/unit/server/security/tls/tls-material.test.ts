import { appendFileSync, readFileSync, renameSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { expect, test, vi } from "vitest";
import { clientTls } from "#/server/security/tls/tls-files.ts";
import { ReloadingTlsMaterial, TlsFileError } from "#/server/security/tls/tls-material.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";
import { CA_EXTENSION, forge, party } from "#/test/support/tls/forged-certificates.ts";

const [root, member] = [party("root"), party("member")];
const ROOT = forge(root, root, [CA_EXTENSION]);
const BROKEN = "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n";
const keyOf = ({ privateKey }) => privateKey.export({ type: "pkcs8", format: "pem" });

function createFiles() {
  const folder = tempFolder();
  const files = { certFile: `${folder}/cert`, keyFile: `${folder}/key`, caFile: `${folder}/ca`, protocol: {} };
  writeFileSync(files.certFile, forge(member, root, []));
  writeFileSync(files.keyFile, keyOf(member));
  writeFileSync(files.caFile, ROOT);
  return files;
}

function load(files) {
  const warn = vi.fn();
  return { material: new ReloadingTlsMaterial(files, { warn }), warn };
}

test.each(["certFile", "keyFile", "caFile"])("the files are read again only after a change, such as to %s", (name) => {
  const files = createFiles();
  const { material } = load(files);
  const [contents, contexts] = [[material.current], []];
  for (const isChanged of [false, false, true, false]) {
    if (isChanged) appendFileSync(files[name], "\n");
    contexts.push(material.freshContext());
    contents.push(material.fresh());
  }
  expect(contents.map((each) => contents.indexOf(each))).toEqual([0, 0, 0, 3, 3]);
  expect(contexts.map((each) => contexts.indexOf(each))).toEqual([0, 0, 2, 2]);
});

test("a link that gets a new target is noticed, as when Kubernetes updates a Secret", () => {
  const [files, renewed] = [createFiles(), createFiles()];
  const link = `${files.certFile}-link`;
  symlinkSync(files.certFile, link);
  const { material } = load({ ...files, certFile: link });
  symlinkSync(renewed.certFile, `${link}-new`);
  renameSync(`${link}-new`, link);
  expect(material.fresh().cert).toBe(readFileSync(renewed.certFile, "utf8"));
});

test("a new certificate is used only once its key has arrived, with one warning until then", () => {
  const [files, next] = [createFiles(), party("next")];
  const { material, warn } = load(files);
  const [before, cert] = [material.current, forge(next, root, [])];
  writeFileSync(files.certFile, `${cert}\n`);
  expect([material.fresh() === before, material.fresh() === before]).toEqual([true, true]);
  expect(warn.mock.calls).toEqual([[expect.any(String), { error: expect.stringContaining("does not match") }]]);
  writeFileSync(files.keyFile, `${keyOf(next)}\n`);
  expect(material.fresh()).toMatchObject({ cert: `${cert}\n`, key: `${keyOf(next)}\n` });
});

test.each([
  ["certFile", "is missing", rmSync, "cannot read the certificate file"],
  ["keyFile", "is missing", rmSync, "cannot read the key file"],
  ["caFile", "is missing", rmSync, "cannot read the CA file"],
  ["caFile", "is empty", (path) => writeFileSync(path, ""), "the CA file contains no PEM certificate"],
  ["caFile", "has a broken second CA", (path) => appendFileSync(path, BROKEN), "the file contains no PEM certificate"],
  ["certFile", "has a broken issuer", (path) => appendFileSync(path, BROKEN), "the certificates cannot be used"],
])("if the %s %s, a start fails with its path, and a running port keeps its files", (name, _, damage, reason) => {
  const files = createFiles();
  const { material } = load(files);
  const before = material.current;
  damage(files[name]);
  expect(material.fresh()).toBe(before);
  expect(() => load(files)).toThrow(
    expect.objectContaining({ path: files[name], message: expect.stringContaining(reason) }),
  );
});

test.each([
  ["certFile", "keyFile", "a certificate"],
  ["keyFile", "certFile", "a certificate"],
  ["clientCertFile", "certFile", "a client certificate"],
  ["clientKeyFile", "keyFile", "a client certificate"],
])("a %s without the other file of its pair is refused", (name, source, subject) => {
  const path = createFiles()[source];
  expect(() => clientTls({ [name]: path }, {})).toThrow(
    new TlsFileError(path, `${subject} and its key must be given together`),
  );
});

test.each([
  [{}, { minVersion: "TLSv1.2" }],
  [{ minVersion: "TLSv1.3" }, { minVersion: "TLSv1.3" }],
  [{ maxVersion: "TLSv1.2" }, { minVersion: "TLSv1.2", maxVersion: "TLSv1.2" }],
])("the settings %j allow the versions %j, and without files there is no certificate or CA", (protocol, versions) => {
  expect(load({ protocol }).material.current).toStrictEqual({
    ...versions,
    ciphers: expect.any(String),
    secureOptions: expect.any(Number),
  });
});

const suitesOfTls12 = (ciphers) =>
  load({ protocol: { ciphers } })
    .material.current.ciphers.split(":")
    .filter((name) => !/^(?:TLS_|@)/.test(name));

test("TLS 1.2 gets the listed suites that OpenSSL has, or by default only those with forward secrecy", () => {
  expect(suitesOfTls12(["AES128-SHA", "NO-SUCH-SUITE"])).toEqual(["AES128-SHA"]);
  expect(suitesOfTls12(["NO-SUCH-SUITE"])).toEqual([]);
  expect(suitesOfTls12([]).map((name) => name.split("-")[0])).toEqual(Array(10).fill("ECDHE"));
});
