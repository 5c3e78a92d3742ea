import { afterEach, beforeEach, expect, test } from "vitest";
import { secretTrustedCAs } from "#/operator/certificates/secret-data.ts";
import { KubeError } from "#/operator/kube/kube-error.ts";
import { PROVIDED_SECRETS, providedTlsSecret, createCompanyCA } from "#/test/support/operator/provided-secrets.ts";
import { etcdUser } from "#/test/support/operator/operator-objects.ts";
import { Simulation } from "./simulation.ts";
import { createHealthyCluster } from "./scenarios.ts";

const WITH_FINALIZER = { metadata: { finalizers: ["example.com/keep"] } };
const UNUSED_SECRET = "x-kvorum-member-2";
const CLIENT_SECRETS = ["x-kvorum-operator", "x-kvorum-backup", "x-connection"];

let simulation: Simulation;

beforeEach(async () => {
  simulation = await Simulation.start();
  await createHealthyCluster(simulation, { replicas: 3, storage: { size: "1Gi" }, tls: { mode: "Required" } });
});
afterEach(() => simulation.stop());

const trustedCAs = (secret: string) =>
  secretTrustedCAs(simulation.readSecret(secret)).map(({ fingerprint256 }) => fingerprint256);

function refuseToDeleteSecrets(): void {
  const refusal = new KubeError({ kind: "Forbidden" }, "the role lacks it", { status: 403 });
  simulation.kube.refuse = ({ verb, kind }) => (verb === "delete" && kind === "Secret" ? refusal : undefined);
}

test.each([
  ["secrets", UNUSED_SECRET, { replicas: 2 }],
  ["networkPolicies", "x-kvorum", { access: { networkPolicy: "None" } }],
  ["disruptionBudgets", "x-kvorum", { disruption: { podDisruptionBudget: "None" } }],
] as const)(
  "an unused object in %s does not block other changes while a third party's finalizer delays its deletion",
  async (kind, name, spec) => {
    simulation.objects.patch(kind, name, WITH_FINALIZER);
    await simulation.settle(spec);
    expect(simulation.objects.get(kind, name).metadata.deletionTimestamp).toBeDefined();
    simulation.objects.delete("services", "x-client");
    await simulation.settle({ tls: { mode: "Optional" } });
    expect(simulation.objects.find("services", "x-client")).toBeDefined();
    expect(simulation.cluster().status?.tls?.mode).toBe("Optional");
  },
);

test("an unused Secret that cannot be deleted blocks neither a CA rotation nor the certificates of users", async () => {
  refuseToDeleteSecrets();
  await simulation.settle({ replicas: 2, auth: { enabled: true } });
  simulation.objects.delete("secrets", "x-kvorum-authority");
  simulation.objects.create("users", etcdUser());
  await simulation.advanceDays(1);
  expect.soft(simulation.cluster().status?.tls?.authorityChange).toBe("Introducing");
  expect.soft(simulation.objects.find("secrets", "shop")).toBeDefined();
  for (const days of [250, 250]) await simulation.advanceDays(days);
  expect(simulation.cluster().status?.tls?.authorityChange).toBeUndefined();
  expect(trustedCAs("x-kvorum-member-0")).toEqual(trustedCAs("x-kvorum-authority"));
});

test("a compromised CA is not trusted again because of an unused Secret whose deletion a finalizer delays", async () => {
  simulation.objects.patch("secrets", UNUSED_SECRET, WITH_FINALIZER);
  await simulation.settle({ replicas: 2 });
  for (const name of ["x-kvorum-authority", "x-kvorum-member-0", "x-kvorum-member-1", ...CLIENT_SECRETS])
    simulation.objects.delete("secrets", name);
  await simulation.settle();
  for (const name of ["x-kvorum-member-0", ...CLIENT_SECRETS])
    expect(trustedCAs(name)).toEqual(trustedCAs("x-kvorum-authority"));
});

test("member Secrets from before TLS was disabled do not block user-provided certificates", async () => {
  await simulation.settle({ tls: { mode: "Disabled" } });
  const issuer = await createCompanyCA("first");
  for (const name of Object.keys(PROVIDED_SECRETS) as (keyof typeof PROVIDED_SECRETS)[])
    simulation.objects.create("secrets", await providedTlsSecret({ name, namespace: "ns" }, issuer));
  for (const name of CLIENT_SECRETS) simulation.objects.delete("secrets", name);
  await simulation.settle({ tls: { mode: "Required", secrets: PROVIDED_SECRETS } });
  expect(simulation.cluster().status?.tls?.mode).toBe("Required");
  expect(simulation.readSecret("x-kvorum-members")).toEqual(simulation.readSecret("members"));
  expect(simulation.objects.find("secrets", UNUSED_SECRET)).toBeUndefined();
});
