import { readFileSync } from "node:fs";
import { afterEach, beforeEach, expect, test } from "vitest";
import { DAY_MS } from "#/operator/plan/tls/certificate-lifetime.ts";
import {
  secretCertificate,
  isIssuedBy,
  secretTrustedCAs,
  type SecretData,
} from "#/operator/certificates/secret-data.ts";
import { clusterSample } from "#/operator/controllers/cluster/cluster-sample.ts";
import { KubeError } from "#/operator/kube/kube-error.ts";
import { ClusterMetrics } from "#/operator/observability/cluster-metrics.ts";
import { Registry } from "#/operator/observability/registry.ts";
import { clusterSecrets } from "#/test/support/members/secured-member.ts";
import { Simulation } from "./simulation.ts";
import { createHealthyCluster } from "./scenarios.ts";

let simulation: Simulation;

beforeEach(async () => {
  simulation = await Simulation.start();
  await createHealthyCluster(simulation);
  await simulation.settle({ tls: { mode: "Required" } });
});
afterEach(() => simulation.stop());

const secrets = () =>
  [
    "x-kvorum-member-0",
    "x-kvorum-member-1",
    "x-kvorum-member-2",
    "x-kvorum-operator",
    "x-kvorum-backup",
    "x-connection",
  ].map((name) => simulation.readSecret(name));
const hosts = () => secretCertificate(simulation.readSecret("x-kvorum-member-2"))?.subjectAltName;

/** Checks whether the holder of each Secret currently trusts the certificates in all of them. */
function trustEachOther(contents: readonly SecretData[]): boolean {
  const now = new Date(simulation.clock.nowMs);
  return contents.map(secretCertificate).every((certificate) => {
    if (!certificate || certificate.validToDate < now) return false;
    return contents.every((data) =>
      secretTrustedCAs(data).some((issuer) => issuer.validToDate > now && isIssuedBy(certificate, issuer)),
    );
  });
}

/**
 * The events that the tests combine: a switch to another CA, a new host name, the loss of a Secret, and 80 days
 * passing.
 */
const EVENTS = {
  authority: async (name: string) => {
    const metadata = { name, namespace: "ns", labels: { "kvorum.io/authority-of": "x" } };
    simulation.objects.create("secrets", { metadata, data: (await clusterSecrets()).Authority });
    await simulation.settle({ tls: { authoritySecretRef: { name } } });
  },
  host: async (name: string) => {
    await simulation.settle({ tls: { names: [name] } });
    expect(hosts()).toContain(name);
  },
  loss: () => {
    simulation.objects.delete("secrets", "x-connection");
    return simulation.settle();
  },
  months: () => simulation.advanceDays(80),
};
const EVENT_NAMES = ["authority", "host", "loss", "months"] as const;

test.each(EVENT_NAMES.flatMap((first) => EVENT_NAMES.map((second) => [first, second] as const)))(
  "a member that was offline for up to 80 days stays trusted, and the original CA is dropped, after a CA switch followed by the events %s and %s",
  async (...events) => {
    const original = secretCertificate(simulation.readSecret("x-kvorum-authority"))?.toString();
    await simulation.advanceDays(200);
    const replaced: { readonly atMs: number; readonly contents: readonly SecretData[] }[] = [];
    const twoYearsOfEvents = Array.from({ length: 9 }, () => "months" as const);
    for (const [index, event] of (["authority", ...events, ...twoYearsOfEvents] as const).entries()) {
      replaced.push({ atMs: simulation.clock.nowMs, contents: secrets() });
      await EVENTS[event](`name-${String(index)}`);
      const stale = replaced.filter(({ atMs }) => atMs > simulation.clock.nowMs - 81 * DAY_MS);
      expect(
        trustEachOther([...secrets(), ...stale.flatMap(({ contents }) => contents)]),
        `after event ${String(index)}`,
      ).toBe(true);
    }
    expect(secretTrustedCAs(simulation.readSecret("x-kvorum-member-2")).map(String)).not.toContain(original);
  },
);

test("after the CA's key is lost, a new host name waits until the members have had time to load the new CA", async () => {
  const before = secrets();
  simulation.objects.delete("secrets", "x-kvorum-authority");
  await simulation.settle({ tls: { names: ["new.example"] } });
  const updated = secrets();
  expect(trustEachOther([...before, ...updated])).toBe(true);
  await simulation.advanceDays(0.01);
  expect(hosts()).toContain("new.example");
  expect(trustEachOther([...updated, ...secrets()])).toBe(true);
});

test("a new CA signs only after all Secrets trust it, however long that takes, and the status shows the rotation's phase", async () => {
  const phase = () => simulation.cluster().status?.tls?.authorityChange;
  const refusal = new KubeError({ kind: "Forbidden" }, "a policy", { status: 403 });
  simulation.kube.refuse = ({ name }) => (name === "x-connection" ? refusal : undefined);
  await EVENTS.authority("next");
  await simulation.advanceDays(100);
  await EVENTS.host("new.example");
  expect(trustEachOther(secrets())).toBe(true);
  const phases = [phase()];
  simulation.kube.refuse = () => undefined;
  for (const days of [1, 89, 2, 250, 250, 250]) {
    await simulation.advanceDays(days);
    phases.push(phase());
  }
  expect(phases).toEqual(["Announcing", "Introducing", "Introducing", "Retiring", "Retiring", undefined, undefined]);
});

test("after the CA's key is lost, an overdue renewal waits until the members have had time to load the new CA", async () => {
  const before = secrets();
  await simulation.settle({ paused: true });
  await simulation.advanceDays(350);
  simulation.objects.delete("secrets", "x-kvorum-authority");
  await simulation.settle({ paused: false });
  expect(trustEachOther([...before, ...secrets()])).toBe(true);
  await simulation.advanceDays(0.01);
  await simulation.settle({ paused: true });
  await simulation.advanceDays(100);
  expect(trustEachOther(secrets())).toBe(true);
});

test("a cluster that was hibernated past every expiry date gets new certificates automatically", async () => {
  await simulation.settle({ replicas: 0 });
  await simulation.settle({ paused: true });
  await simulation.advanceDays(4000);
  expect(trustEachOther(secrets())).toBe(false);
  await simulation.settle({ paused: false, replicas: 3 });
  expect(trustEachOther(secrets())).toBe(true);
  expect(simulation.cluster().status?.readyReplicas).toBe(3);
});

test("the status and the metric show the earliest certificate expiry, and the chart's alert fires only if renewals stop", async () => {
  const rule = readFileSync("charts/kvorum/files/alerts.yaml", "utf8");
  const [, metric = "", days = ""] = /expr: (\w+) - time\(\) < (\d+) \* 86400\n/.exec(rule) ?? [];
  const isAlertFiring = async (): Promise<boolean> => {
    const endMs = Math.min(...secrets().map((data) => secretCertificate(data)?.validToDate.getTime() ?? 0));
    expect(Date.parse(simulation.cluster().status?.tls?.expiresAt ?? "")).toBe(endMs);
    const registry = new Registry();
    new ClusterMetrics(registry).set("ns", "x", clusterSample(simulation.cluster(), 0, []));
    expect((await registry.text()).text).toContain(`${metric}{namespace="ns",cluster="x"} ${String(endMs / 1000)}\n`);
    return endMs - simulation.clock.nowMs < Number(days) * DAY_MS;
  };
  await simulation.advanceDays(200);
  await EVENTS.authority("next");
  for (let month = 0; month < 8; month++) {
    await simulation.advanceDays(30);
    expect(await isAlertFiring()).toBe(false);
  }
  await simulation.settle({ paused: true });
  await simulation.advanceDays(340);
  expect(await isAlertFiring()).toBe(true);
});
