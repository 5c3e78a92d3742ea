import { afterEach, beforeEach, expect, test } from "vitest";
import { podTlsMode } from "#/operator/resources/tls/tls-mode.ts";
import { KubeError } from "#/operator/kube/kube-error.ts";
import { Simulation } from "./simulation.ts";
import { createHealthyCluster } from "./scenarios.ts";

let simulation: Simulation;

beforeEach(async () => {
  simulation = await Simulation.start();
  await createHealthyCluster(simulation);
});
afterEach(() => simulation.stop());

const modes = (): readonly string[] => simulation.objects.list("pods").map((pod) => podTlsMode(pod as never));
const secrets = (): readonly string[] => simulation.objects.list("secrets").map(({ metadata }) => metadata.name);

test("members migrate to TLS and back, and Disabled and Required pods never coexist", async () => {
  const combinations = new Set<string>();
  simulation.kube.store.onChange(() => combinations.add([...new Set(modes())].toSorted().join()));
  await simulation.settle({ tls: { mode: "Required" } });
  expect(new Set(modes())).toEqual(new Set(["Required"]));
  expect(secrets().toSorted()).toEqual([
    "x-connection",
    "x-kvorum-authority",
    "x-kvorum-backup",
    "x-kvorum-member-0",
    "x-kvorum-member-1",
    "x-kvorum-member-2",
    "x-kvorum-operator",
  ]);
  expect(simulation.cluster().status).toMatchObject({
    tls: { mode: "Required" },
    endpoints: { client: "https://x-client.ns.svc:2379" },
  });
  await simulation.settle({ tls: { mode: "Disabled" } });
  expect(new Set(modes())).toEqual(new Set(["Disabled"]));
  expect(simulation.cluster().status).toMatchObject({
    tls: { mode: "Disabled" },
    endpoints: { client: "http://x-client.ns.svc:2379" },
  });
  expect(
    [...combinations].filter((combination) => combination.includes("Disabled") && combination.includes("Required")),
  ).toEqual([]);
});

test("a migration to Disabled continues when spec.tls is removed", async () => {
  await simulation.settle({ tls: { mode: "Required" } });
  const template = (): string => {
    const { spec } = simulation.objects.get("statefulSets", "x") as { readonly spec?: { readonly template: never } };
    return podTlsMode(spec?.template);
  };
  const templates: string[] = [];
  simulation.disturb = () => {
    if (templates.at(-1) !== template()) templates.push(template());
    if (template() === "Disabled") simulation.objects.patch("clusters", "x", { spec: { tls: null } });
  };
  await simulation.settle({ tls: { mode: "Disabled" } });
  expect(templates).toEqual(["Required", "Optional", "Disabled"]);
  expect(new Set(modes())).toEqual(new Set(["Disabled"]));
});

test("re-creates a deleted certificate without a pod restart", async () => {
  await simulation.settle({ tls: { mode: "Required" } });
  const pods = simulation.objects.list("pods").map(({ metadata }) => metadata.uid);
  const connection = simulation.objects.get("secrets", "x-connection");
  simulation.objects.delete("secrets", "x-connection");
  await simulation.settle({});
  expect(simulation.objects.get("secrets", "x-connection").metadata.uid).not.toBe(connection.metadata.uid);
  expect(simulation.objects.list("pods").map(({ metadata }) => metadata.uid)).toEqual(pods);
});

test("keeps the mode when spec.tls is removed, even if an older release has dropped it from the status", async () => {
  await simulation.settle({ tls: { mode: "Required" } });
  const pods = simulation.objects.list("pods").map(({ metadata }) => metadata.uid);
  simulation.objects.setStatus("clusters", "x", { tls: null });
  await simulation.settle({ tls: null });
  expect(simulation.objects.list("pods").map(({ metadata }) => metadata.uid)).toEqual(pods);
  expect(simulation.cluster().status?.tls?.mode).toBe("Required");
});

test("keeps issuing certificates as long as a pod uses them", async () => {
  await simulation.settle({ tls: { mode: "Required" } });
  // Prevent pod restarts, so that the pods keep using TLS.
  simulation.kube.refuse = ({ kind }) =>
    kind === "Pod" ? new KubeError({ kind: "Forbidden" }, "no", { status: 403 }) : undefined;
  simulation.objects.patch("clusters", "x", { spec: { tls: { mode: "Disabled" } } });
  simulation.objects.delete("secrets", "x-kvorum-operator");
  await simulation.runUntil("the Secret is re-created", () => secrets().includes("x-kvorum-operator"));
});

test("a re-created StatefulSet keeps the previous TLS mode", async () => {
  await simulation.settle({ tls: { mode: "Required" } });
  await simulation.settle({ tls: null });
  simulation.objects.delete("statefulSets", "x");
  await simulation.settle({});
  expect(new Set(modes())).toEqual(new Set(["Required"]));
});

test("restores the operator's label on a Secret that lost it, and keeps the Secret's data", async () => {
  await simulation.settle({ tls: { mode: "Required" } });
  const { data } = simulation.objects.get("secrets", "x-kvorum-member-2");
  const labels = { "app.kubernetes.io/managed-by": "somebody" };
  simulation.objects.patch("secrets", "x-kvorum-member-2", { metadata: { labels } });
  await simulation.settle({});
  const { metadata, data: after } = simulation.objects.get("secrets", "x-kvorum-member-2");
  expect(metadata.labels?.["app.kubernetes.io/managed-by"]).toBe("kvorum-operator");
  expect(after).toEqual(data);
});

test("members keep accepting plaintext clients while the connection Secret cannot be written", async () => {
  simulation.objects.create("secrets", { apiVersion: "v1", kind: "Secret", metadata: { name: "x-connection" } });
  await simulation.settle({ tls: { mode: "Required" } });
  expect(new Set(modes())).toEqual(new Set(["Optional"]));
});

test.each(["authority", "member-0", "member-2", "operator"])(
  "leaves a foreign Secret x-kvorum-%s unchanged, and keeps the members without TLS",
  async (purpose) => {
    const name = `x-kvorum-${purpose}`;
    const data = { password: "c2VjcmV0" };
    simulation.objects.create("secrets", { apiVersion: "v1", kind: "Secret", metadata: { name }, data });
    await simulation.settle({ replicas: 5, tls: { mode: "Required" } });
    expect(simulation.objects.get("secrets", name)).toMatchObject({ data });
    expect(modes()).toEqual(Array.from({ length: 5 }, () => "Disabled"));
    expect(JSON.stringify(simulation.cluster().status?.conditions)).toContain(`Secret ${name} already exists`);
  },
);
