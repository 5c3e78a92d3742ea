import { createHash, createPublicKey, generateKeyPairSync, type KeyObject } from "node:crypto";
import { connect, createServer, type TLSSocket } from "node:tls";
import { once } from "node:events";
import type { AddressInfo } from "node:net";
import { beforeAll, expect, onTestFinished, test } from "vitest";
import { copyProvidedCA, validateProvidedCA, isCopyOfProvidedCA } from "#/operator/certificates/provided-ca.ts";
import { issueSecret } from "#/operator/certificates/issue-secret.ts";
import { evaluateCertificate } from "#/operator/certificates/evaluate-certificate.ts";
import {
  secretCertificate,
  secretData,
  secretText,
  secretTrustedCAs,
  type SecretData,
} from "#/operator/certificates/secret-data.ts";
import { clusterCertificates, type DesiredCertificate } from "#/operator/resources/tls/cluster-certificates.ts";
import type { CertificatePurpose } from "#/operator/types/names.ts";
import { issueCertificate, type CertificateRequest } from "#/server/security/x509/issue-certificate.ts";
import { etcdCluster } from "#/test/support/operator/operator-objects.ts";
// Must come after the import of issue-certificate.ts, which loads reflect-metadata for this library.
import {
  BasicConstraintsExtension,
  PemConverter,
  SubjectKeyIdentifierExtension,
  X509Certificate,
  X509CertificateGenerator,
} from "@peculiar/x509";

const DAY_MS = 86_400_000;
const NOW_MS = Date.now();

const desired = (purpose: CertificatePurpose, cluster = etcdCluster()): DesiredCertificate => {
  const found = clusterCertificates(cluster).find((certificate) => certificate.purpose === purpose);
  if (!found) throw new Error(`no certificate for ${purpose}`);
  return found;
};
const issue = (purpose: CertificatePurpose, caSecret?: SecretData, former?: SecretData, nowMs = NOW_MS) =>
  issueSecret(desired(purpose), { caSecret, former, nowMs });

let caSecret: SecretData;
let members: SecretData;
let connection: SecretData;

beforeAll(async () => {
  caSecret = await issue("Authority");
  members = await issue("Members", caSecret);
  connection = await issue("Connection", caSecret);
});

const evaluate = (
  data: SecretData,
  desiredCertificate: DesiredCertificate,
  state: { readonly by?: SecretData; readonly nowMs?: number } = {},
) => evaluateCertificate(data, desiredCertificate, { caSecret: state.by ?? caSecret, nowMs: state.nowMs ?? NOW_MS });
const problemOf = (...args: Parameters<typeof evaluate>) => evaluate(...args)?.problem;
const trustedFingerprints = (data: SecretData) => secretTrustedCAs(data).map(({ fingerprint256 }) => fingerprint256);
const fingerprint = (data: SecretData) => secretCertificate(data)?.fingerprint256;

test("newly issued certificates are valid and have the current CA bundle", () => {
  for (const [data, purpose] of [
    [caSecret, "Authority"],
    [members, "Members"],
    [connection, "Connection"],
  ] as const)
    expect(evaluate(data, desired(purpose))).toMatchObject({ problem: undefined, hasCurrentBundle: true });
  expect(secretText(connection, "endpoints")).toBe("https://x-client.ns.svc:2379");
});

test("a certificate is renewed after two thirds of its lifetime", () => {
  expect(problemOf(members, desired("Members"), { nowMs: NOW_MS + 242 * DAY_MS })).toBeUndefined();
  expect(problemOf(members, desired("Members"), { nowMs: NOW_MS + 244 * DAY_MS })).toBe("it is due for renewal");
});

test("a CA is renewed before its expiry would shorten a certificate's lifetime", async () => {
  expect(problemOf(caSecret, desired("Authority"), { nowMs: NOW_MS + 3284 * DAY_MS })).toBeUndefined();
  expect(problemOf(caSecret, desired("Authority"), { nowMs: NOW_MS + 3286 * DAY_MS })).toBe("it is due for renewal");
  const last = await issue("Members", caSecret, undefined, NOW_MS + 3284 * DAY_MS);
  const lifetimeMs = Number(secretCertificate(last)?.validToDate) - Number(secretCertificate(last)?.validFromDate);
  expect(lifetimeMs).toBeGreaterThan(364 * DAY_MS);
});

test("a certificate needs reissuing if it lacks a host or its Secret is damaged", async () => {
  const names = ["etcd.example.com", "2001:DB8::1", "::ffff:192.0.2.1", "db::no::address"];
  const withExtraNames = desired("Members", etcdCluster({ tls: { mode: "Optional", names } }));
  expect(problemOf(members, withExtraNames)).toBe("it does not cover all required hosts");
  expect(
    problemOf(await issueSecret(withExtraNames, { caSecret, former: members, nowMs: NOW_MS }), withExtraNames),
  ).toBeUndefined();
  const withFewerNames = desired("Members", etcdCluster({ tls: { mode: "Optional", names: names.slice(1) } }));
  expect(
    problemOf(await issueSecret(withExtraNames, { caSecret, former: members, nowMs: NOW_MS }), withFewerNames),
  ).toBeUndefined();
  const problemWithOverrides = (overrides: SecretData) => problemOf({ ...members, ...overrides }, desired("Members"));
  expect(problemWithOverrides({ "tls.key": connection["tls.key"] })).toBe(
    "the private key does not match the certificate",
  );
  expect(problemWithOverrides({ "tls.key": "" })).toBe("the private key cannot be parsed");
  expect(problemWithOverrides({ "ca.crt": "" })).toBe("it is not signed by a CA in its ca.crt");
  expect(problemOf(connection, desired("Operator"))).toBe("its subject does not match");
  expect(evaluate({ ...connection, endpoints: "" }, desired("Connection"))?.hasCurrentBundle).toBe(false);
  expect(evaluate({}, desired("Members"))).toBeUndefined();
  expect(problemOf(members, desired("Authority"))).toBe("it cannot sign certificates");
});

test("during a CA rotation, a Secret trusts both CAs before it gets a certificate from the new one", async () => {
  const nextCA = await issue("Authority");
  expect(evaluate(members, desired("Members"), { by: nextCA })).toMatchObject({
    problem: undefined,
    hasCurrentBundle: false,
  });
  const withBothCAs = await issue("Members", nextCA, members);
  expect(fingerprint(withBothCAs)).toBe(fingerprint(members));
  expect(trustedFingerprints(withBothCAs)).toEqual([fingerprint(nextCA), fingerprint(caSecret)]);
  const renewed = await issue("Members", nextCA, withBothCAs, NOW_MS + 250 * DAY_MS);
  expect(secretCertificate(renewed)?.issuer).toBe(secretCertificate(nextCA)?.subject);
  expect(trustedFingerprints(renewed)).toEqual([fingerprint(nextCA), fingerprint(caSecret)]);
  const reissued = await issueSecret(desired("Operator"), {
    caSecret: nextCA,
    former: undefined,
    others: [withBothCAs],
    nowMs: NOW_MS,
  });
  expect(trustedFingerprints(reissued)).toEqual([fingerprint(nextCA), fingerprint(caSecret)]);
});

test("the previous CA stays trusted while any certificate from it is in use, however often the host names change", async () => {
  const nextCA = await issue("Authority");
  const others = [connection];
  let current = await issue("Members", nextCA, members);
  for (const name of ["a.example", "b.example", "c.example"]) {
    const withExtraNames = desired("Members", etcdCluster({ tls: { mode: "Required", names: [name] } }));
    current = await issueSecret(withExtraNames, { caSecret: nextCA, former: current, others, nowMs: NOW_MS + DAY_MS });
    expect(secretCertificate(current)?.issuer).toBe(secretCertificate(nextCA)?.subject);
    expect(trustedFingerprints(current)).toEqual([fingerprint(nextCA), fingerprint(caSecret)]);
  }
  const later = { caSecret: nextCA, former: current, nowMs: NOW_MS + 366 * DAY_MS };
  expect(trustedFingerprints(await issueSecret(desired("Members"), { ...later, others }))).toContain(
    fingerprint(caSecret),
  );
  expect(trustedFingerprints(await issueSecret(desired("Members"), later))).toEqual([fingerprint(nextCA)]);
});

test("renewal is postponed until a new CA is three months old", async () => {
  const lateMs = NOW_MS + 240 * DAY_MS;
  const nextCA = await issue("Authority", undefined, undefined, lateMs);
  const withBothCAs = await issue("Members", nextCA, members, lateMs);
  const problemAfterDays = (days: number) =>
    problemOf(withBothCAs, desired("Members"), { by: nextCA, nowMs: NOW_MS + days * DAY_MS });
  expect(problemAfterDays(329)).toBeUndefined();
  expect(problemAfterDays(331)).toBe("it is due for renewal");
});

test.each([
  ["rsa", "pkcs8"],
  ["ec", "sec1"],
] as const)("a CA may use another key type (%s, %s)", async (kind, type) => {
  const { privateKey } =
    kind === "rsa"
      ? generateKeyPairSync("rsa", { modulusLength: 2048 })
      : generateKeyPairSync("ec", { namedCurve: "P-384" });
  const pem = privateKey.export({ type, format: "pem" } as never) as string;
  const certificate = await createSelfSignedCA(privateKey);
  const other = {
    "tls.crt": Buffer.from(certificate).toString("base64"),
    "tls.key": Buffer.from(pem).toString("base64"),
  };
  expect(evaluate(other, desired("Authority"))?.problem).toBeUndefined();
  const signed = await issue("Members", other);
  expect(evaluate(signed, desired("Members"), { by: other })).toMatchObject({
    problem: undefined,
    hasCurrentBundle: true,
  });
});

/** Creates a CA Secret in cert-manager's format. Each call uses a new key and the same subject. */
async function createProvidedCA(days = 3650): Promise<SecretData> {
  const { privateKey } = generateKeyPairSync("ec", { namedCurve: "P-384" });
  const certificate = await createSelfSignedCA(privateKey, { days, hasKeyId: true });
  return secretData({
    "tls.crt": certificate,
    "tls.key": privateKey.export({ type: "sec1", format: "pem" }),
  });
}

test("a user-provided CA is rotated in like a generated one, regardless of its age", async () => {
  const laterMs = NOW_MS + 300 * DAY_MS;
  const provided = await createProvidedCA();
  expect(validateProvidedCA(provided, desired("Authority"), laterMs)).toBeUndefined();
  const nextCA = await copyProvidedCA(provided, laterMs);
  expect(isCopyOfProvidedCA(nextCA, provided)).toBe(true);
  const current = await issue("Members", caSecret, undefined, laterMs - DAY_MS);
  expect(evaluate(current, desired("Members"), { by: nextCA, nowMs: laterMs })).toMatchObject({
    problem: undefined,
    hasCurrentBundle: false,
  });
  const withBothCAs = await issue("Members", nextCA, current, laterMs);
  expect(fingerprint(withBothCAs)).toBe(fingerprint(current));
  expect(trustedFingerprints(withBothCAs)).toEqual([fingerprint(nextCA), fingerprint(caSecret)]);
  // Even a certificate that is due for renewal is not reissued by the new CA yet.
  const due = await issue("Members", nextCA, members, laterMs);
  expect(fingerprint(due)).toBe(fingerprint(members));
});

test("a user-provided CA can be replaced by another one with the same subject", async () => {
  const [first, second] = [
    await copyProvidedCA(await createProvidedCA(), NOW_MS),
    await copyProvidedCA(await createProvidedCA(), NOW_MS),
  ];
  const old = await issue("Members", first);
  const server = await issue("Members", second, old);
  const client = await issueSecret(desired("Connection"), {
    caSecret: second,
    former: undefined,
    others: [server],
    nowMs: NOW_MS,
  });
  expect(secretCertificate(server)?.issuer).toBe(secretCertificate(client)?.issuer);
  expect(fingerprint(server)).toBe(fingerprint(old));
  expect(await authenticatedClientName(server, client, "x-client.ns.svc")).toBe("client of x");
});

test("an unusable user-provided CA is rejected with an explanation", async () => {
  const validate = (secret: SecretData | undefined) => validateProvidedCA(secret, desired("Authority"), NOW_MS);
  expect(validate(undefined)).toBe("tls.crt contains no certificate");
  expect(validate(await createProvidedCA(90))).toContain("it expires within a year");
  expect(validate({ ...(await createProvidedCA()), "tls.key": caSecret["tls.key"] })).toContain(
    "does not match the certificate",
  );
  const createCA = async (overrides: Partial<CertificateRequest>) => {
    const dates = { notBefore: new Date(NOW_MS - DAY_MS), notAfter: new Date(NOW_MS + 3000 * DAY_MS) };
    const { certificate, key } = await issueCertificate({
      subject: "CN=a",
      hosts: [],
      isCA: true,
      ...dates,
      ...overrides,
    });
    return secretData({ "tls.crt": certificate, "tls.key": key });
  };
  expect(validate(await createCA({ notBefore: new Date(NOW_MS + DAY_MS) }))).toBe("it is not valid yet");
  expect(validate(await createCA({ isClientOnly: true }))).toContain("must allow server auth and client auth");
});

/** Creates a self-signed CA certificate for an existing key. */
async function createSelfSignedCA(key: KeyObject, { days = 3650, hasKeyId = false } = {}): Promise<string> {
  const pkcs8 = key.export({ type: "pkcs8", format: "der" });
  const spki = createPublicKey(key).export({ type: "spki", format: "der" });
  const isRsa = key.asymmetricKeyType === "rsa";
  const algorithm = isRsa
    ? { name: "RSASSA-PKCS1-v1_5", hash: "SHA-256" }
    : { name: "ECDSA", namedCurve: "P-384", hash: "SHA-384" };
  const keys = {
    privateKey: await crypto.subtle.importKey("pkcs8", pkcs8, algorithm, true, ["sign"]),
    publicKey: await crypto.subtle.importKey("spki", spki, algorithm, true, ["verify"]),
  };
  // Deliberately not the usual digest, because each tool may derive key IDs in its own way.
  const keyId = new SubjectKeyIdentifierExtension(createHash("sha256").update(spki).digest("hex").slice(0, 40));
  const extensions = [new BasicConstraintsExtension(true), ...(hasKeyId ? [keyId] : [])];
  const notAfter = new Date(NOW_MS + days * DAY_MS);
  const certificate = await X509CertificateGenerator.createSelfSigned({
    name: "CN=ours",
    keys,
    signingAlgorithm: algorithm,
    extensions,
    notAfter,
  });
  return certificate.toString("pem");
}

const pem = (data: SecretData) => ({
  ca: secretText(data, "ca.crt"),
  cert: secretText(data, "tls.crt"),
  key: secretText(data, "tls.key"),
});

/**
 * Connects an application to a member under the given server name, and returns the client's common name as the member
 * sees it.
 */
async function authenticatedClientName(
  member: SecretData,
  application: SecretData,
  servername: string,
): Promise<string> {
  const server = createServer({ ...pem(member), requestCert: true, rejectUnauthorized: true }, (socket) => {
    socket.end(String(socket.getPeerCertificate().subject.CN));
  });
  server.listen(0, "127.0.0.1");
  await once(server, "listening");
  onTestFinished(() => void server.close());
  const { port } = server.address() as AddressInfo;
  const socket: TLSSocket = connect({ host: "127.0.0.1", port, servername, ...pem(application) });
  const [response] = (await once(socket, "data")) as [Buffer];
  socket.destroy();
  return response.toString();
}

test("members and applications accept each other's certificates under each of the cluster's host names", async () => {
  for (const servername of ["x-client.ns.svc", "x-0.x-peers.ns.svc", "x-client", "localhost"])
    expect(await authenticatedClientName(members, connection, servername)).toBe("client of x");
});

test("a client certificate whose common name is the Service's name cannot pose as a member", async () => {
  const user = { ...desired("Connection"), commonName: "x-client" };
  const impostor = await issueSecret(user, { caSecret, former: undefined, nowMs: NOW_MS });
  await expect(authenticatedClientName(impostor, connection, "x-client")).rejects.toThrow("certificate purpose");
});

const withHosts = (...hosts: readonly string[]) => ({ ...desired("Members"), hosts });
const hostsOf = (data: SecretData) => secretCertificate(data)?.subjectAltName;

test("a host that is replaced by another stays in the certificate until its renewal", async () => {
  const first = await issueSecret(withHosts("node-1", "node-2"), { caSecret, former: undefined, nowMs: NOW_MS });
  const moved = await issueSecret(withHosts("node-1", "node-3"), { caSecret, former: first, nowMs: NOW_MS });
  expect(hostsOf(moved)).toBe("DNS:node-1, DNS:node-2, DNS:node-3");
  expect(problemOf(moved, withHosts("node-1", "node-2"))).toBeUndefined();
  const later = { caSecret, former: moved, nowMs: NOW_MS + 250 * DAY_MS };
  expect(hostsOf(await issueSecret(withHosts("node-1", "node-3"), later))).toBe("DNS:node-1, DNS:node-3");
});

test("a certificate copies its issuer's name byte for byte", async () => {
  const keys = await crypto.subtle.generateKey({ name: "ECDSA", namedCurve: "P-256" }, true, ["sign", "verify"]);
  // Encodes the name as a UTF8String, as OpenSSL does. By default, the library would choose PrintableString.
  const name = `CN=#0c0d${Buffer.from("own authority").toString("hex")}`;
  const signingAlgorithm = { name: "ECDSA", hash: "SHA-256" };
  const caCertificate = await X509CertificateGenerator.createSelfSigned({ keys, name, signingAlgorithm });
  const pkcs8 = await crypto.subtle.exportKey("pkcs8", keys.privateKey);
  const issuer = { certificate: caCertificate.toString("pem"), key: PemConverter.encode(pkcs8, "PRIVATE KEY") };
  const range = { notBefore: new Date(NOW_MS), notAfter: new Date(NOW_MS + DAY_MS) };
  const { certificate } = await issueCertificate({ subject: "CN=x", hosts: [], isCA: false, ...range, issuer });
  const issuerName = new X509Certificate(certificate).issuerName.toArrayBuffer();
  expect(Buffer.from(issuerName)).toEqual(Buffer.from(caCertificate.subjectName.toArrayBuffer()));
});
