import { afterEach, beforeEach, expect, test } from "vitest";
import { secretData } from "#/operator/certificates/secret-data.ts";
import { findCondition } from "#/operator/types/condition.ts";
import type { CertificateRequest } from "#/server/security/x509/issue-certificate.ts";
import {
  PROVIDED_SECRETS,
  providedTlsSecret,
  createCompanyCA,
  type CompanyCA,
} from "#/test/support/operator/provided-secrets.ts";
import { etcdCluster } from "#/test/support/operator/operator-objects.ts";
import { Simulation } from "./simulation.ts";
import { createHealthyCluster, isClusterHealthy } from "./scenarios.ts";

type SecretName = keyof typeof PROVIDED_SECRETS;
const SECRET_NAMES = Object.keys(PROVIDED_SECRETS) as SecretName[];
const SPEC = { replicas: 1, storage: { size: "1Gi" } } as const;

let simulation: Simulation;
let firstCA: CompanyCA;

beforeEach(async () => {
  simulation = await Simulation.start();
  firstCA = await createCompanyCA("first");
});
afterEach(() => simulation.stop());

const progressingMessage = () => findCondition(simulation.cluster().status?.conditions, "Progressing")?.message;
const settle = () => simulation.runUntil("the simulation settles", () => true);
const waitUntilHealthy = () => simulation.runUntil("the cluster is healthy", () => isClusterHealthy(simulation));

async function provideSecret(
  name: SecretName,
  issuer = firstCA,
  overrides: Partial<CertificateRequest> = {},
): Promise<void> {
  const secret = await providedTlsSecret({ name, namespace: "ns" }, issuer, overrides);
  if (simulation.objects.find("secrets", name)) simulation.objects.patch("secrets", name, secret);
  else simulation.objects.create("secrets", secret);
}

async function createCluster(): Promise<void> {
  for (const name of SECRET_NAMES) await provideSecret(name);
  await createHealthyCluster(simulation, { ...SPEC, tls: { secrets: PROVIDED_SECRETS } });
}

test("a new cluster waits for Secrets that are labeled for it, and then uses only those", async () => {
  await provideSecret("operator");
  await provideSecret("members");
  simulation.objects.patch("secrets", "members", { metadata: { labels: { "kvorum.io/certificate-of": "y" } } });
  const { members, operator } = PROVIDED_SECRETS;
  simulation.objects.create("clusters", etcdCluster({ ...SPEC, tls: { secrets: { members, operator } } }));
  await settle();
  expect(progressingMessage()).toContain("Secret members does not exist or lacks the label kvorum.io/certificate-of=x");
  expect(simulation.objects.list("pods")).toEqual([]);
  await provideSecret("members");
  await waitUntilHealthy();
  const clusterSecrets = simulation.objects.list("secrets").filter(({ metadata }) => metadata.name.startsWith("x-"));
  expect(clusterSecrets.map(({ metadata }) => metadata.name).toSorted()).toEqual([
    "x-kvorum-members",
    "x-kvorum-operator",
  ]);
  expect(simulation.readSecret("x-kvorum-members")).toEqual(simulation.readSecret("members"));
  expect(JSON.stringify(simulation.objects.get("configMaps", "x-connection"))).toContain("BEGIN CERTIFICATE");
});

test("a plaintext cluster migrates to provided certificates, even without one for applications", async () => {
  await createHealthyCluster(simulation);
  for (const name of SECRET_NAMES) await provideSecret(name);
  const { members, operator } = PROVIDED_SECRETS;
  simulation.objects.patch("clusters", "x", { spec: { tls: { mode: "Required", secrets: { members, operator } } } });
  await simulation.runUntil("members require TLS", () => simulation.cluster().status?.tls?.mode === "Required");
});

test("reports an invalid certificate without passing it to pods, and accepts a renewed one without a restart", async () => {
  await createCluster();
  const [before, { podsCreated }] = [simulation.readSecret("x-kvorum-members"), simulation.environment];
  const rows: readonly (readonly [SecretName, Partial<CertificateRequest>, message: string])[] = [
    [
      "members",
      { hosts: ["x-client", "x-0.x-peers.ns.svc"] },
      "its subject alternative names lack *.x-peers.ns.svc, x-client.ns.svc",
    ],
    ["members", { notAfter: new Date(Date.now() - 1000) }, "it expired at"],
    ["members", { isClientOnly: true }, "its extended key usage lacks server auth"],
    ["members", { issuer: undefined }, "it does not chain to a self-signed CA in ca.crt"],
    ["operator", { subject: "CN=admin" }, 'its common name is "admin", but must be "root"'],
    ["connection", { subject: "CN=root" }, 'its common name "root" would give applications access to the peer ports'],
  ];
  for (const [name, overrides, message] of rows) {
    await provideSecret(name, firstCA, overrides);
    await simulation.runUntil(
      message,
      () => progressingMessage()?.includes(`Secret ${name} cannot be used: ${message}`) === true,
    );
    expect(simulation.readSecret("x-kvorum-members")).toEqual(before);
  }
  for (const name of SECRET_NAMES) await provideSecret(name);
  await waitUntilHealthy();
  expect([simulation.readSecret("x-kvorum-members"), simulation.environment.podsCreated]).toEqual([
    simulation.readSecret("members"),
    podsCreated,
  ]);
});

test("reports a certificate that expires while in use", async () => {
  await createCluster();
  await provideSecret("backup", firstCA, { notAfter: new Date(Date.now() + 3_600_000) });
  await waitUntilHealthy();
  simulation.passTime(3_600_000);
  await simulation.runUntil(
    "the status reports the expiry",
    () => progressingMessage()?.includes("Secret backup cannot be used: it expired") === true,
  );
});

test("accepts a new root CA if both CAs are trusted during the change, and rejects a direct switch", async () => {
  await createCluster();
  const [before, secondCA] = [simulation.readSecret("x-kvorum-members"), await createCompanyCA("second")];
  await provideSecret("members", secondCA);
  await settle();
  expect(progressingMessage()).toContain("Secret members and the certificates in use do not trust each other");
  expect(simulation.readSecret("x-kvorum-members")).toEqual(before);
  const root = firstCA.root + secondCA.root;
  for (const issuer of [{ ...firstCA, root }, { ...secondCA, root }, secondCA]) {
    for (const name of SECRET_NAMES) await provideSecret(name, issuer);
    await waitUntilHealthy();
  }
  expect(simulation.readSecret("x-connection")).toMatchObject(secretData({ "ca.crt": secondCA.root }));
});

test("a cluster with operator-issued certificates keeps them until they are deleted", async () => {
  await createHealthyCluster(simulation, SPEC);
  const { podsCreated } = simulation.environment;
  const before = simulation.readSecret("x-kvorum-member-0");
  for (const name of SECRET_NAMES) await provideSecret(name);
  simulation.objects.patch("clusters", "x", { spec: { tls: { secrets: PROVIDED_SECRETS } } });
  await settle();
  expect([progressingMessage(), simulation.readSecret("x-kvorum-member-0")]).toEqual([
    expect.stringContaining("do not trust each other"),
    before,
  ]);
  for (const { metadata } of simulation.objects.list("secrets"))
    if (metadata.name.startsWith("x-")) simulation.objects.delete("secrets", metadata.name);
  await waitUntilHealthy();
  expect(simulation.readSecret("x-kvorum-member-0")).toEqual(simulation.readSecret("members"));
  simulation.objects.patch("clusters", "x", { spec: { tls: null } });
  await waitUntilHealthy();
  expect(simulation.readSecret("x-kvorum-member-0")["tls.crt"]).not.toBe(simulation.readSecret("members")["tls.crt"]);
  expect(simulation.environment.podsCreated).toBe(podsCreated);
});
