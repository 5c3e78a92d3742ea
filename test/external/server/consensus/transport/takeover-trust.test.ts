import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { checkSourceTls } from "#/operator/controllers/cluster/takeover/check-source-tls.ts";
import { opensPeerPort } from "#/operator/controllers/user/opens-peer-port.ts";
import { probeTls } from "#/operator/etcd/probe-tls.ts";
import { clusterCertificates } from "#/operator/resources/tls/cluster-certificates.ts";
import { issueCertificate } from "#/server/security/x509/issue-certificate.ts";
import { peerRequest } from "#/operator/etcd/peer-request.ts";
import { peerChecker } from "#/server/process/pod/peer-checks.ts";
import { etcdCluster, etcdUser } from "#/test/support/operator/operator-objects.ts";
import { silentLogger } from "#/test/support/network/peer-member.ts";
import { createSourceCA, issueFrom, tlsSecretData } from "#/test/support/tls/source-certificates.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";
import { startEtcd } from "#/test/support/members/start-members.ts";

const PEER_URL = "https://etcd-0.etcd:2380";
const HOSTS = ["etcd-0.etcd", "127.0.0.1"];
const [ca, otherCA] = [await createSourceCA("peers"), await createSourceCA("other")];

function writeFiles({ certificate, key }, trusted) {
  const folder = tempFolder();
  const [certFile, keyFile, trustedCaFile] = [certificate, key, trusted.certificate].map((text, index) => {
    writeFileSync(join(folder, `${index}.pem`), text);
    return join(folder, `${index}.pem`);
  });
  return { certFile, keyFile, trustedCaFile };
}

/** Starts an etcd that requires certificates from its peers. */
async function startSource({ flags = [], subject = "CN=etcd", trusted = ca, signer = ca, hasCAFile = true } = {}) {
  const { certificate, key } = await issueFrom(signer, subject, HOSTS);
  const files = writeFiles({ certificate: certificate + (signer === ca ? "" : signer.certificate), key }, trusted);
  const etcd = await startEtcd(
    tempFolder(),
    `--peer-cert-file=${files.certFile}`,
    `--peer-key-file=${files.keyFile}`,
    `--peer-trusted-ca-file=${hasCAFile ? files.trustedCaFile : ""}`,
    "--heartbeat-interval=10",
    "--election-timeout=100",
    ...flags,
  );
  return etcd;
}

const cluster = etcdCluster({ tls: { mode: "Required", authoritySecretRef: { name: "ca" } } }, "x");
const holding = {
  ...cluster,
  status: { takeOver: { phase: "Holding", tls: { peerURLs: [PEER_URL], peerNames: [] } } },
};

function dependenciesFor(etcd, providedCA = ca) {
  const secret = { metadata: { labels: { "kvorum.io/authority-of": "x" } }, data: tlsSecretData(providedCA) };
  const none = { get: () => undefined, byIndex: () => [] };
  return {
    clock: { unixMs: Date.now },
    informers: { providedCAs: { get: () => secret }, pods: none, claims: none, statefulSets: none },
    requestPeer: (_url, options) => peerRequest(`${etcd.peerUrl}/version`, options),
  };
}

/** Runs the operator's check against the etcd, with the given CA as `spec.tls.authoritySecretRef`. */
function check(etcd, providedCA = ca, request = {}, certificates = {}) {
  const members = [{ name: "etcd-0", peerUrls: [PEER_URL] }];
  return checkSourceTls(dependenciesFor(etcd, providedCA), cluster, { request, members, certificates });
}

const refusal = (text) => ({ tlsProblem: expect.stringContaining(text) });

test("the members keep their own name if the etcd accepts it, and a wrong CA of the peers or the clients is refused", async () => {
  const etcd = await startSource();
  expect(await check(etcd)).toEqual({ tls: { peerURLs: [PEER_URL], peerNames: ["etcd"] } });
  expect(await check(etcd, otherCA)).toEqual(refusal("would not trust the peer certificate of etcd-0"));
  const { certificate: cert } = await issueFrom(otherCA, "CN=root");
  expect(await check(etcd, ca, {}, { cert })).toEqual(refusal("add the clients' CA to ca.crt"));
  const windowsText = otherCA.certificate.replaceAll("\n", "\r\n");
  const inherited = async (certificates) => (await check(etcd, ca, {}, { cert, ...certificates })).tls.clientCAs;
  const third = (await createSourceCA("third")).certificate;
  expect(await inherited({ ca: third + windowsText })).toBe(otherCA.certificate);
  expect(await inherited({ clientCAs: third + windowsText })).toBe(third + otherCA.certificate);
  expect((await check(etcd, ca, {}, { ca: otherCA.certificate })).tls.clientCAs).toBeUndefined();
});

test("the members borrow the peers' name from an etcd that restricts it", async () => {
  const etcd = await startSource({ flags: ["--peer-cert-allowed-cn=etcd"] });
  expect((await check(etcd)).tls).toMatchObject({ peerNames: ["etcd"], commonName: "etcd" });
});

test.each([
  [[], [true, true]],
  [["--peer-cert-allowed-cn=etcd"], [false, false]],
  [["--peer-cert-allowed-cn=etcd,shop"], [true, false]],
  [["--peer-cert-allowed-hostname=etcd-0.etcd"], [false, false]],
])(
  "with the flags %j, the certificates of a user without and with a password open the peer port: %j",
  async (flags, opens) => {
    const dependencies = dependenciesFor(await startSource({ flags }));
    const users = [etcdUser(), etcdUser({ login: "Password" })];
    expect(await Promise.all(users.map((user) => opensPeerPort(dependencies, user, holding)))).toEqual(opens);
  },
);

test("the applications' certificate of a takeover opens the etcd's client port, but not its peer port", async () => {
  const files = writeFiles(await issueFrom(ca, "CN=etcd", HOSTS), ca);
  const clientTls = [
    `--cert-file=${files.certFile}`,
    `--key-file=${files.keyFile}`,
    `--trusted-ca-file=${files.trustedCaFile}`,
  ];
  const etcd = await startSource({ flags: [...clientTls, "--client-cert-auth"] });
  const probeAs = async (owner, port) => {
    const { commonName, hosts } = clusterCertificates(owner).find(({ purpose }) => purpose === "Connection");
    const validity = { notBefore: new Date(Date.now() - 60_000), notAfter: new Date(Date.now() + 3_600_000) };
    const request = { subject: `CN=${commonName}`, hosts, isCA: false, isClientOnly: true, issuer: ca, ...validity };
    const { certificate, key } = await issueCertificate(request);
    return (await probeTls(peerRequest, port, { cert: Buffer.from(certificate), key: Buffer.from(key) })).kind;
  };
  expect(await probeAs(cluster, etcd.peerUrl)).toBe("Accepted");
  expect([await probeAs(holding, etcd.clientUrl), await probeAs(holding, etcd.peerUrl)]).toEqual([
    "Accepted",
    "Refused",
  ]);
});

test("an etcd that hides its name behind TLS 1.2 needs peerCommonNames", async () => {
  const etcd = await startSource({ flags: ["--peer-cert-allowed-cn=etcd", "--tls-max-version=TLS1.2"] });
  expect(await check(etcd)).toEqual(refusal("peerCommonNames"));
  expect((await check(etcd, ca, { peerCommonNames: ["etcd"] })).tls.commonName).toBe("etcd");
});

test("an etcd whose certificate is from the CA, but which trusts another one, is refused", async () => {
  expect(await check(await startSource({ trusted: otherCA }))).toEqual(refusal("etcd-0 refuses a peer certificate"));
});

test("an etcd that asks its peers for no certificate is refused", async () => {
  expect(await check(await startSource({ hasCAFile: false }))).toEqual(refusal("asks its peers for no certificate"));
});

test("an intermediate CA is enough, and peers need no common name", async () => {
  const signer = await createSourceCA("intermediate", ca);
  const etcd = await startSource({ signer, subject: "O=company" });
  expect(await check(etcd, signer)).toEqual({ tls: { peerURLs: [PEER_URL], peerNames: [""] } });
});

test("a pod's check fails if the etcd refuses its name, or finds that the certificate is for another address", async () => {
  const etcd = await startSource({ flags: ["--peer-cert-allowed-cn=etcd"] });
  const checkAs = async (address, subject = "CN=etcd") => {
    const files = writeFiles(await issueFrom(ca, subject, [address]), ca);
    const report = peerChecker([etcd.peerUrl], { files, isVerified: true, security: "always" }, silentLogger);
    return waitUntil("the check has a result", () => report()[0]);
  };
  expect(await checkAs("127.0.0.1")).toEqual({ url: etcd.peerUrl });
  expect(await checkAs("127.0.0.2")).toEqual({ url: etcd.peerUrl, error: expect.stringContaining("/version") });
  expect((await checkAs("127.0.0.1", "CN=other")).error).not.toMatch(/openssl|\n/);
});
