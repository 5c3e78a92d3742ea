import { afterEach, beforeEach, expect, test } from "vitest";
import { issueSecret } from "../../../../operator/certificates/issue-secret.ts";
import { secretCertificate, secretTrustedCAs, type SecretData } from "../../../../operator/certificates/secret-data.ts";
import { KubeError } from "../../../../operator/kube/kube-error.ts";
import { clusterCertificates } from "../../../../operator/resources/tls/cluster-certificates.ts";
import { etcdCluster } from "../../../support/operator-objects.ts";
import { Simulation } from "./simulation.ts";
import { healthyCluster } from "./situations.ts";

const TLS = { mode: "Required", authoritySecretRef: { name: "mine" } } as const;

let simulation: Simulation;

beforeEach(async () => {
  simulation = await Simulation.start();
  await healthyCluster(simulation);
});
afterEach(() => simulation.stop());

/** Makes the Secret mine, as a user does; returns which authority is in it. */
async function bring(labels: Readonly<Record<string, string>>, more: object = {}): Promise<string | undefined> {
  const [wanted] = clusterCertificates(etcdCluster({}, "elsewhere"));
  if (!wanted) throw new Error("a cluster has an authority");
  const data = await issueSecret(wanted, { caSecret: undefined, former: undefined, nowMs: Date.now() });
  simulation.objects.create("secrets", { metadata: { name: "mine", namespace: "ns", labels, ...more }, data });
  return secretCertificate(data)?.fingerprint256;
}

const dataOf = (purpose: string): SecretData =>
  simulation.objects.get("secrets", `x-kvorum-${purpose}`)["data"] as SecretData;
const told = (): string => JSON.stringify(simulation.cluster().status?.conditions);

test("a cluster waits for the authority that it is to have, and takes none that is not meant for it", async () => {
  const authority = await bring({ "kvorum.io/authority-of": "y" });
  await simulation.lives({ tls: TLS });
  expect(told()).toContain("Secret mine does not exist or lacks the label kvorum.io/authority-of=x");
  expect(simulation.objects.find("secrets", "x-kvorum-authority")).toBeUndefined();
  simulation.objects.patch("secrets", "mine", { metadata: { labels: { "kvorum.io/authority-of": "x" } } });
  await simulation.untilAtRest("members take TLS", () => simulation.cluster().status?.tls?.mode === "Required");
  expect(secretTrustedCAs(dataOf("member-0")).map(({ fingerprint256 }) => fingerprint256)).toEqual([authority]);
});

test("a cluster goes over to another authority without a restart: all trust both, and show what they have", async () => {
  await simulation.lives({ tls: { mode: "Required" } });
  const pods = simulation.objects.list("pods").map(({ metadata }) => metadata.uid);
  const [former, shown] = [dataOf("authority"), dataOf("member-0")].map(
    (data) => secretCertificate(data)?.fingerprint256,
  );
  const authority = await bring({ "kvorum.io/authority-of": "x" });
  await simulation.lives({ tls: TLS });
  expect(secretCertificate(dataOf("member-0"))?.fingerprint256).toBe(shown);
  for (const purpose of ["member-0", "operator"])
    expect(secretTrustedCAs(dataOf(purpose)).map(({ fingerprint256 }) => fingerprint256)).toEqual([authority, former]);
  expect(simulation.objects.list("pods").map(({ metadata }) => metadata.uid)).toEqual(pods);
});

const ISSUED = "x-kvorum-issued";
const BY_ISSUER = { mode: "Required", issuerRef: { name: "company" } } as const;

/** Fills the Secret as cert-manager does; the scenario `issuer` runs the real one. */
function issue(uid: string): Promise<string | undefined> {
  const annotations = {
    "cert-manager.io/common-name": `Kvorum ${uid}`,
    "cert-manager.io/issuer-name": "company",
    "cert-manager.io/issuer-kind": "Issuer",
    "cert-manager.io/issuer-group": "cert-manager.io",
  };
  return bring({ "kvorum.io/authority-of": "x" }, { name: ISSUED, annotations });
}

test("an issuer is asked for an authority, and one that was left by a former cluster is not taken", async () => {
  await issue("former");
  await simulation.lives({ tls: BY_ISSUER });
  expect(told()).toContain("Issuer company has not signed the cluster's CA yet");
  simulation.objects.delete("secrets", ISSUED);
  const authority = await issue(simulation.cluster().metadata.uid);
  await simulation.untilAtRest("members take TLS", () => simulation.cluster().status?.tls?.mode === "Required");
  expect(secretTrustedCAs(dataOf("member-0")).map(({ fingerprint256 }) => fingerprint256)).toEqual([authority]);
  await simulation.lives({ tls: { issuerRef: { name: "next" } } });
  expect(simulation.objects.get("certificates", ISSUED)["spec"]).toMatchObject({ issuerRef: { name: "next" } });
});

test("cert-manager is not sent to overwrite somebody else's Secret", async () => {
  await bring({}, { name: ISSUED });
  await simulation.lives({ tls: BY_ISSUER });
  expect(told()).toContain(`Secret ${ISSUED} already exists`);
  expect(simulation.objects.list("certificates")).toEqual([]);
});

test("without cert-manager the status says so, and the cluster is still looked after", async () => {
  simulation.kube.refuse = ({ kind }) =>
    kind === "Certificate" ? new KubeError({ kind: "NotFound" }, "no such kind") : undefined;
  await simulation.lives({ tls: BY_ISSUER, replicas: 5 });
  expect(told()).toContain("requires cert-manager");
  expect(simulation.cluster().status?.voters).toBe(5);
});
