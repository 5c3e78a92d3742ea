import { afterEach, beforeEach, expect, test } from "vitest";
import { issueSecret } from "#/operator/certificates/issue-secret.ts";
import { secretCertificate, secretTrustedCAs, type SecretData } from "#/operator/certificates/secret-data.ts";
import { KubeError } from "#/operator/kube/kube-error.ts";
import { clusterCertificates } from "#/operator/resources/tls/cluster-certificates.ts";
import { etcdCluster } from "#/test/support/operator/operator-objects.ts";
import { Simulation } from "./simulation.ts";
import { createHealthyCluster } from "./scenarios.ts";

const TLS = { mode: "Required", authoritySecretRef: { name: "mine" } } as const;

let simulation: Simulation;

beforeEach(async () => {
  simulation = await Simulation.start();
  await createHealthyCluster(simulation);
});
afterEach(() => simulation.stop());

/** Creates a CA Secret, named "mine" by default, as a user would. Returns the CA's fingerprint. */
async function provideCA(
  labels: Readonly<Record<string, string>>,
  extraMetadata: object = {},
): Promise<string | undefined> {
  const [desired] = clusterCertificates(etcdCluster({}, "elsewhere"));
  if (!desired) throw new Error("the cluster has no CA certificate");
  const data = await issueSecret(desired, { caSecret: undefined, former: undefined, nowMs: Date.now() });
  simulation.objects.create("secrets", { metadata: { name: "mine", namespace: "ns", labels, ...extraMetadata }, data });
  return secretCertificate(data)?.fingerprint256;
}

const clusterSecretData = (purpose: string): SecretData =>
  simulation.objects.get("secrets", `x-kvorum-${purpose}`)["data"] as SecretData;
const conditionsText = (): string => JSON.stringify(simulation.cluster().status?.conditions);

test("a cluster waits for the provided CA, and does not use one that is labeled for another cluster", async () => {
  const caFingerprint = await provideCA({ "kvorum.io/authority-of": "y" });
  await simulation.settle({ tls: TLS });
  expect(conditionsText()).toContain("Secret mine does not exist or lacks the label kvorum.io/authority-of=x");
  expect(simulation.objects.find("secrets", "x-kvorum-authority")).toBeUndefined();
  simulation.objects.patch("secrets", "mine", { metadata: { labels: { "kvorum.io/authority-of": "x" } } });
  await simulation.runUntil("members require TLS", () => simulation.cluster().status?.tls?.mode === "Required");
  expect(secretTrustedCAs(clusterSecretData("member-0")).map(({ fingerprint256 }) => fingerprint256)).toEqual([
    caFingerprint,
  ]);
});

test("a cluster switches to another CA without a restart: Secrets trust both CAs, and a member keeps its certificate", async () => {
  await simulation.settle({ tls: { mode: "Required" } });
  const pods = simulation.objects.list("pods").map(({ metadata }) => metadata.uid);
  const [formerCAFingerprint, memberFingerprint] = [clusterSecretData("authority"), clusterSecretData("member-0")].map(
    (data) => secretCertificate(data)?.fingerprint256,
  );
  const caFingerprint = await provideCA({ "kvorum.io/authority-of": "x" });
  await simulation.settle({ tls: TLS });
  expect(secretCertificate(clusterSecretData("member-0"))?.fingerprint256).toBe(memberFingerprint);
  for (const purpose of ["member-0", "operator"])
    expect(secretTrustedCAs(clusterSecretData(purpose)).map(({ fingerprint256 }) => fingerprint256)).toEqual([
      caFingerprint,
      formerCAFingerprint,
    ]);
  expect(simulation.objects.list("pods").map(({ metadata }) => metadata.uid)).toEqual(pods);
});

const ISSUED_SECRET = "x-kvorum-issued";
const ISSUER_TLS = { mode: "Required", issuerRef: { name: "company" } } as const;

/** Creates the Secret as cert-manager would. The e2e scenario `issuer` runs the real cert-manager. */
function issueCA(uid: string): Promise<string | undefined> {
  const annotations = {
    "cert-manager.io/common-name": `Kvorum ${uid}`,
    "cert-manager.io/issuer-name": "company",
    "cert-manager.io/issuer-kind": "Issuer",
    "cert-manager.io/issuer-group": "cert-manager.io",
  };
  return provideCA({ "kvorum.io/authority-of": "x" }, { name: ISSUED_SECRET, annotations });
}

test("requests a CA from the issuer, and ignores one that a former cluster left behind", async () => {
  await issueCA("former");
  await simulation.settle({ tls: ISSUER_TLS });
  expect(conditionsText()).toContain("Issuer company has not signed the cluster's CA yet");
  simulation.objects.delete("secrets", ISSUED_SECRET);
  const caFingerprint = await issueCA(simulation.cluster().metadata.uid);
  await simulation.runUntil("members require TLS", () => simulation.cluster().status?.tls?.mode === "Required");
  expect(secretTrustedCAs(clusterSecretData("member-0")).map(({ fingerprint256 }) => fingerprint256)).toEqual([
    caFingerprint,
  ]);
  await simulation.settle({ tls: { issuerRef: { name: "next" } } });
  expect(simulation.objects.get("certificates", ISSUED_SECRET)["spec"]).toMatchObject({ issuerRef: { name: "next" } });
});

test("an adopted cluster rotates from the former cluster's CA to the one that the issuer signs for it", async () => {
  const { metadata, spec } = simulation.cluster();
  const former = await issueCA(metadata.uid);
  await simulation.settle({ tls: ISSUER_TLS });
  await simulation.runUntil("members require TLS", () => simulation.cluster().status?.tls?.mode === "Required");
  const certificate = clusterSecretData("member-0")["tls.crt"];
  simulation.objects.delete("clusters", "x");
  await simulation.runUntil("the cluster is gone", () => !simulation.objects.find("clusters", "x"));
  const adopting = etcdCluster({ ...spec, tls: ISSUER_TLS, bootstrap: { adopt: metadata.uid } });
  const { uid } = simulation.objects.create("clusters", adopting).metadata;
  await simulation.runUntil("it serves before the issuer has signed", () => simulation.cluster().status?.voters === 3);
  const current = await issueCA(uid);
  await simulation.runUntil("it rotates", () => simulation.cluster().status?.tls?.authorityChange === "Introducing");
  const trusted = secretTrustedCAs(clusterSecretData("member-0")).map(({ fingerprint256 }) => fingerprint256);
  expect([new Set(trusted), clusterSecretData("member-0")["tls.crt"]]).toEqual([
    new Set([former, current]),
    certificate,
  ]);
});

test("creates no Certificate that would make cert-manager overwrite a foreign Secret", async () => {
  await provideCA({}, { name: ISSUED_SECRET });
  await simulation.settle({ tls: ISSUER_TLS });
  expect(conditionsText()).toContain(`Secret ${ISSUED_SECRET} already exists`);
  expect(simulation.objects.list("certificates")).toEqual([]);
});

test("reports in the status that cert-manager is missing, and still scales the cluster", async () => {
  simulation.kube.refuse = ({ kind }) =>
    kind === "Certificate" ? new KubeError({ kind: "NotFound" }, "no such kind") : undefined;
  await simulation.settle({ tls: ISSUER_TLS, replicas: 5 });
  expect(conditionsText()).toContain("requires cert-manager");
  expect(simulation.cluster().status?.voters).toBe(5);
});
