import { afterEach, beforeEach, expect, test } from "vitest";
import { secretTrustedCAs } from "../../../../operator/certificates/secret-data.ts";
import { KubeError } from "../../../../operator/kube/kube-error.ts";
import { BROUGHT, broughtSecret, company } from "../../../support/brought-secrets.ts";
import { etcdUser } from "../../../support/operator-objects.ts";
import { Simulation } from "./simulation.ts";
import { healthyCluster } from "./situations.ts";

const HELD = { metadata: { finalizers: ["example.com/keep"] } };
const SPARE = "x-kvorum-member-2";
const CLIENTS = ["x-kvorum-operator", "x-kvorum-backup", "x-connection"];

let simulation: Simulation;

beforeEach(async () => {
  simulation = await Simulation.start();
  await healthyCluster(simulation, { replicas: 3, storage: { size: "1Gi" }, tls: { mode: "Required" } });
});
afterEach(() => simulation.stop());

const trusted = (secret: string) =>
  secretTrustedCAs(simulation.dataOf(secret)).map(({ fingerprint256 }) => fingerprint256);

function refuseToDeleteSecrets(): void {
  const refusal = new KubeError({ kind: "Forbidden" }, "the role lacks it", { status: 403 });
  simulation.kube.refuse = ({ verb, kind }) => (verb === "delete" && kind === "Secret" ? refusal : undefined);
}

test.each([
  ["secrets", SPARE, { replicas: 2 }],
  ["networkPolicies", "x-kvorum", { access: { networkPolicy: "None" } }],
  ["disruptionBudgets", "x-kvorum", { disruption: { podDisruptionBudget: "None" } }],
] as const)("one of the %s that somebody's finalizer keeps holds nothing up", async (kind, name, spec) => {
  simulation.objects.patch(kind, name, HELD);
  await simulation.lives(spec);
  expect(simulation.objects.get(kind, name).metadata.deletionTimestamp).toBeDefined();
  simulation.objects.delete("services", "x-client");
  await simulation.lives({ tls: { mode: "Optional" } });
  expect(simulation.objects.find("services", "x-client")).toBeDefined();
  expect(simulation.cluster().status?.tls?.mode).toBe("Optional");
});

test("a spare Secret that cannot be deleted holds up neither a new authority nor the certificates of users", async () => {
  refuseToDeleteSecrets();
  await simulation.lives({ replicas: 2 });
  simulation.objects.delete("secrets", "x-kvorum-authority");
  simulation.objects.create("users", etcdUser());
  await simulation.after(1);
  expect.soft(simulation.cluster().status?.tls?.authorityChange).toBe("Introducing");
  expect.soft(simulation.objects.find("secrets", "shop")).toBeDefined();
  for (const days of [250, 250]) await simulation.after(days);
  expect(simulation.cluster().status?.tls?.authorityChange).toBeUndefined();
  expect(trusted("x-kvorum-member-0")).toEqual(trusted("x-kvorum-authority"));
});

test("a stolen authority does not come back from a spare Secret that a finalizer keeps", async () => {
  simulation.objects.patch("secrets", SPARE, HELD);
  await simulation.lives({ replicas: 2 });
  for (const name of ["x-kvorum-authority", "x-kvorum-member-0", "x-kvorum-member-1", ...CLIENTS])
    simulation.objects.delete("secrets", name);
  await simulation.lives();
  for (const name of ["x-kvorum-member-0", ...CLIENTS]) expect(trusted(name)).toEqual(trusted("x-kvorum-authority"));
});

test("Secrets that members had before TLS went off do not stand in the way of those that are brought", async () => {
  await simulation.lives({ tls: { mode: "Disabled" } });
  const by = await company("first");
  for (const name of Object.keys(BROUGHT) as (keyof typeof BROUGHT)[])
    simulation.objects.create("secrets", await broughtSecret({ name, namespace: "ns" }, by));
  for (const name of CLIENTS) simulation.objects.delete("secrets", name);
  await simulation.lives({ tls: { mode: "Required", secrets: BROUGHT } });
  expect(simulation.cluster().status?.tls?.mode).toBe("Required");
  expect(simulation.dataOf("x-kvorum-members")).toEqual(simulation.dataOf("members"));
  expect(simulation.objects.find("secrets", SPARE)).toBeUndefined();
});
