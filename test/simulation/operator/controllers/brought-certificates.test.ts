import { afterEach, beforeEach, expect, test } from "vitest";
import { secretData } from "../../../../operator/certificates/secret-data.ts";
import { findCondition } from "../../../../operator/types/condition.ts";
import type { CertificateRequest } from "../../../../server/host/x509/issue-certificate.ts";
import { BROUGHT, broughtSecret, company, type Company } from "../../../support/brought-secrets.ts";
import { etcdCluster } from "../../../support/operator-objects.ts";
import { Simulation } from "./simulation.ts";
import { healthyCluster, isWell } from "./situations.ts";

type Name = keyof typeof BROUGHT;
const ALL = Object.keys(BROUGHT) as Name[];
const SPEC = { replicas: 1, storage: { size: "1Gi" } } as const;

let simulation: Simulation;
let first: Company;

beforeEach(async () => {
  simulation = await Simulation.start();
  first = await company("first");
});
afterEach(() => simulation.stop());

const told = () => findCondition(simulation.cluster().status?.conditions, "Progressing")?.message;
const rest = () => simulation.untilAtRest("that is all", () => true);
const untilWell = () => simulation.untilAtRest("the cluster is well", () => isWell(simulation));

async function bring(name: Name, by = first, different: Partial<CertificateRequest> = {}): Promise<void> {
  const secret = await broughtSecret({ name, namespace: "ns" }, by, different);
  if (simulation.objects.find("secrets", name)) simulation.objects.patch("secrets", name, secret);
  else simulation.objects.create("secrets", secret);
}

async function founded(): Promise<void> {
  for (const name of ALL) await bring(name);
  await healthyCluster(simulation, { ...SPEC, tls: { secrets: BROUGHT } });
}

test("a new cluster waits for Secrets that are meant for it, and then has those alone", async () => {
  await bring("operator");
  await bring("members");
  simulation.objects.patch("secrets", "members", { metadata: { labels: { "kvorum.io/certificate-of": "y" } } });
  const { members, operator } = BROUGHT;
  simulation.objects.create("clusters", etcdCluster({ ...SPEC, tls: { secrets: { members, operator } } }));
  await rest();
  expect(told()).toContain("Secret members does not exist or lacks the label kvorum.io/certificate-of=x");
  expect(simulation.objects.list("pods")).toEqual([]);
  await bring("members");
  await untilWell();
  const own = simulation.objects.list("secrets").filter(({ metadata }) => metadata.name.startsWith("x-"));
  expect(own.map(({ metadata }) => metadata.name).toSorted()).toEqual(["x-kvorum-members", "x-kvorum-operator"]);
  expect(simulation.dataOf("x-kvorum-members")).toEqual(simulation.dataOf("members"));
  expect(JSON.stringify(simulation.objects.get("configMaps", "x-connection"))).toContain("BEGIN CERTIFICATE");
});

test("a plain cluster goes over to them, also without one for applications", async () => {
  await healthyCluster(simulation);
  for (const name of ALL) await bring(name);
  const { members, operator } = BROUGHT;
  simulation.objects.patch("clusters", "x", { spec: { tls: { mode: "Required", secrets: { members, operator } } } });
  await simulation.untilAtRest("members want TLS", () => simulation.cluster().status?.tls?.mode === "Required");
});

test("what is unfit is told and reaches no pod; what is renewed is taken without a restart", async () => {
  await founded();
  const [before, { everPods }] = [simulation.dataOf("x-kvorum-members"), simulation.nature];
  const rows: readonly (readonly [Name, Partial<CertificateRequest>, words: string])[] = [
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
  for (const [name, different, words] of rows) {
    await bring(name, first, different);
    await simulation.untilAtRest(words, () => told()?.includes(`Secret ${name} cannot be used: ${words}`) === true);
    expect(simulation.dataOf("x-kvorum-members")).toEqual(before);
  }
  for (const name of ALL) await bring(name);
  await untilWell();
  expect([simulation.dataOf("x-kvorum-members"), simulation.nature.everPods]).toEqual([
    simulation.dataOf("members"),
    everPods,
  ]);
});

test("a certificate that expires in use is told", async () => {
  await founded();
  await bring("backup", first, { notAfter: new Date(Date.now() + 3_600_000) });
  await untilWell();
  simulation.passTime(3_600_000);
  await simulation.untilAtRest(
    "it is told",
    () => told()?.includes("Secret backup cannot be used: it expired") === true,
  );
});

test("another root is taken in three rounds, and never at one stroke", async () => {
  await founded();
  const [before, second] = [simulation.dataOf("x-kvorum-members"), await company("second")];
  await bring("members", second);
  await rest();
  expect(told()).toContain("Secret members and the certificates in use do not trust each other");
  expect(simulation.dataOf("x-kvorum-members")).toEqual(before);
  const root = first.root + second.root;
  for (const by of [{ ...first, root }, { ...second, root }, second]) {
    for (const name of ALL) await bring(name, by);
    await untilWell();
  }
  expect(simulation.dataOf("x-connection")).toMatchObject(secretData({ "ca.crt": second.root }));
});

test("a cluster with the operator's certificates keeps them until somebody deletes them", async () => {
  await healthyCluster(simulation, SPEC);
  const { everPods } = simulation.nature;
  const before = simulation.dataOf("x-kvorum-member-0");
  for (const name of ALL) await bring(name);
  simulation.objects.patch("clusters", "x", { spec: { tls: { secrets: BROUGHT } } });
  await rest();
  expect([told(), simulation.dataOf("x-kvorum-member-0")]).toEqual([
    expect.stringContaining("do not trust each other"),
    before,
  ]);
  for (const { metadata } of simulation.objects.list("secrets"))
    if (metadata.name.startsWith("x-")) simulation.objects.delete("secrets", metadata.name);
  await untilWell();
  expect(simulation.dataOf("x-kvorum-member-0")).toEqual(simulation.dataOf("members"));
  simulation.objects.patch("clusters", "x", { spec: { tls: null } });
  await untilWell();
  expect(simulation.dataOf("x-kvorum-member-0")["tls.crt"]).not.toBe(simulation.dataOf("members")["tls.crt"]);
  expect(simulation.nature.everPods).toBe(everPods);
});
