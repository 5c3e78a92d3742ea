import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { issueSecret } from "#/operator/certificates/issue-secret.ts";
import { secretCertificate } from "#/operator/certificates/secret-data.ts";
import { KubeError } from "#/operator/kube/kube-error.ts";
import { clusterCertificates } from "#/operator/resources/tls/cluster-certificates.ts";
import { podTemplate } from "#/operator/resources/pod/pod-template.ts";
import { podSecretLayout } from "#/operator/resources/tls/tls-mode.ts";
import { must } from "#/server/lib/base/assert.ts";
import { PLATFORM } from "#/test/support/operator/operator-platform.ts";
import { Simulation } from "./simulation.ts";
import { createHealthyCluster } from "./scenarios.ts";

let simulation: Simulation;
/** Names of the pods that existed at some point without the Secret that they read. */
let podsWithoutSecret: Set<string>;

beforeEach(async () => {
  simulation = await Simulation.start();
  await createHealthyCluster(simulation);
  podsWithoutSecret = new Set();
  simulation.kube.store.onChange(() => {
    for (const pod of simulation.objects.list("pods")) {
      const { name } = pod.metadata;
      const layout = podSecretLayout(pod as never);
      const secret = layout === "Shared" ? "x-kvorum-members" : name.replace("x-", "x-kvorum-member-");
      if (layout && !simulation.objects.find("secrets", secret)) podsWithoutSecret.add(name);
    }
  });
  await simulation.settle({ tls: { mode: "Required" } });
});
afterEach(() => simulation.stop());

const memberSecret = (ordinal: number) => simulation.readSecret(`x-kvorum-member-${String(ordinal)}`);
const ordinalsValidFor = (host: string) =>
  [0, 1, 2].filter((ordinal) => secretCertificate(memberSecret(ordinal))?.checkHost(host));
const secretLayouts = () => simulation.objects.list("pods").map((pod) => podSecretLayout(pod as never));
const memberSecretNames = () =>
  simulation.objects
    .list("secrets")
    .flatMap(({ metadata }) => /^x-kvorum-(member.*)/.exec(metadata.name)?.[1] ?? [])
    .toSorted()
    .join();
const state = () => [
  simulation.objects.find("statefulSets", "x") !== undefined,
  secretLayouts(),
  [...podsWithoutSecret],
];
const THREE_SECRETS = "member-0,member-1,member-2";

function refuseSecret(secret: string | undefined): void {
  const refusal = new KubeError({ kind: "Forbidden" }, "a quota", { status: 403 });
  simulation.kube.refuse = ({ name }) => (secret !== undefined && name === secret ? refusal : undefined);
}

/** Pauses the cluster, and makes all members share one certificate, as they did under an earlier operator release. */
async function revertToSharedCertificate(): Promise<void> {
  await simulation.settle({ paused: true });
  const { objects, clock } = simulation;
  const cluster = simulation.cluster();
  const desired = must(clusterCertificates(cluster).find(({ purpose }) => purpose === "Members"));
  const data = await issueSecret(desired, {
    caSecret: simulation.readSecret("x-kvorum-authority"),
    former: undefined,
    nowMs: clock.unixMs(),
  });
  const { labels, ownerReferences } = objects.get("secrets", "x-kvorum-member-0").metadata;
  objects.create("secrets", { metadata: { name: desired.secret, namespace: "ns", labels, ownerReferences }, data });
  const template = podTemplate(cluster, PLATFORM, { tlsMode: "Required", settings: cluster.status?.settings });
  objects.patch("statefulSets", "x", { spec: { template } });
  for (const ordinal of ["0", "1", "2"]) {
    objects.patch("pods", `x-${ordinal}`, template);
    objects.delete("secrets", `x-kvorum-member-${ordinal}`);
  }
  await simulation.settle();
  expect([memberSecretNames(), secretLayouts()]).toEqual(["members", ["Shared", "Shared", "Shared"]]);
}

test("each member has its own key, and a certificate that is valid for itself and the Service but not for other members", () => {
  expect(new Set([0, 1, 2].map((ordinal) => memberSecret(ordinal)["tls.key"])).size).toBe(3);
  for (const host of ["x-1.x-peers.ns.svc", "x-1.x-peers.ns.svc.cluster.local"])
    expect(ordinalsValidFor(host)).toEqual([1]);
  for (const host of ["x-client", "x-client.ns.svc", "localhost"]) expect(ordinalsValidFor(host)).toEqual([0, 1, 2]);
});

test("the certificates include the configured cluster domain without a pod restart", async () => {
  const { podsCreated } = simulation.environment;
  simulation.platform = { ...PLATFORM, clusterDomain: "corp.example" };
  await simulation.upgrade(PLATFORM.image);
  await simulation.settle();
  expect(ordinalsValidFor("x-1.x-peers.ns.svc.corp.example")).toEqual([1]);
  expect(ordinalsValidFor("x-client.ns.svc.corp.example")).toEqual([0, 1, 2]);
  expect(simulation.environment.podsCreated).toBe(podsCreated);
});

test("a member's Secret is created before its pod and deleted after it, no other pod restarts, and a later member gets a new key", async () => {
  const { podsCreated } = simulation.environment;
  await simulation.settle({ replicas: 5 });
  expect(memberSecretNames()).toBe(`${THREE_SECRETS},member-3,member-4`);
  const key = memberSecret(3)["tls.key"];
  await simulation.settle({ replicas: 3 });
  expect([memberSecretNames(), simulation.environment.podsCreated]).toEqual([THREE_SECRETS, podsCreated + 2]);
  await simulation.settle({ replicas: 4 });
  expect(memberSecret(3)["tls.key"]).not.toBe(key);
  expect([...podsWithoutSecret]).toEqual([]);
});

test("members keep their certificates during hibernation", async () => {
  const before = memberSecret(2);
  await simulation.settle({ replicas: 0 });
  expect(memberSecret(2)).toEqual(before);
  await simulation.settle({ replicas: 1 });
  expect([memberSecretNames(), [...podsWithoutSecret]]).toEqual(["member-0", []]);
});

test("creates no pod whose Secret is rejected, and reports the reason in the status", async () => {
  refuseSecret("x-kvorum-member-4");
  await simulation.settle({ replicas: 5 });
  expect([secretLayouts().length, [...podsWithoutSecret]]).toEqual([4, []]);
  expect(JSON.stringify(simulation.cluster().status?.conditions)).toContain("a quota");
  refuseSecret(undefined);
  await simulation.advanceDays(1);
  expect(simulation.cluster().status?.readyReplicas).toBe(5);
});

test("a new member's certificate includes a removed host name that the other certificates still have", async () => {
  await simulation.settle({ tls: { names: ["former.example"] } });
  await simulation.settle({ tls: { names: null } });
  await simulation.settle({ replicas: 4 });
  const certificate = must(secretCertificate(memberSecret(3)));
  expect([certificate.checkHost("former.example"), certificate.checkHost("x-0.x-peers.ns.svc")]).toEqual([
    "former.example",
    undefined,
  ]);
});

test("a CA rotation does not advance until every member's Secret trusts the new CA", async () => {
  refuseSecret("x-kvorum-member-2");
  simulation.objects.delete("secrets", "x-kvorum-authority");
  await simulation.advanceDays(1);
  expect(simulation.cluster().status?.tls?.authorityChange).toBe("Announcing");
  refuseSecret(undefined);
  await simulation.advanceDays(1);
  expect(simulation.cluster().status?.tls?.authorityChange).toBe("Introducing");
});

test("members that share a certificate get their own in one rollout, and the shared one is deleted last", async () => {
  await revertToSharedCertificate();
  const { podsCreated } = simulation.environment;
  await simulation.settle({ paused: false });
  expect([memberSecretNames(), secretLayouts()]).toEqual([THREE_SECRETS, ["PerMember", "PerMember", "PerMember"]]);
  expect([simulation.environment.podsCreated, [...podsWithoutSecret]]).toEqual([podsCreated + 3, []]);
});

test("members keep sharing a certificate while one member's Secret is rejected, and the shared one is still renewed", async () => {
  await revertToSharedCertificate();
  const before = simulation.readSecret("x-kvorum-members")["tls.crt"];
  refuseSecret("x-kvorum-member-1");
  await simulation.settle({ paused: false });
  await simulation.advanceDays(250);
  expect(secretLayouts()).toEqual(["Shared", "Shared", "Shared"]);
  expect(simulation.readSecret("x-kvorum-members")["tls.crt"]).not.toBe(before);
});

test("members keep sharing a certificate while running applications may not trust the only CA that can sign", async () => {
  await revertToSharedCertificate();
  simulation.objects.delete("secrets", "x-kvorum-authority");
  await simulation.settle({ paused: false });
  await simulation.advanceDays(89);
  expect(memberSecretNames()).toBe("members");
  await simulation.advanceDays(2);
  expect([memberSecretNames(), [...podsWithoutSecret]]).toEqual([THREE_SECRETS, []]);
});

test("under a quota, creates the Secrets that are in use before those that no pod mounts yet", async () => {
  await revertToSharedCertificate();
  const { objects, kube } = simulation;
  const maxSecrets = objects.list("secrets").length;
  const refusal = new KubeError({ kind: "Forbidden" }, "a quota", { status: 403 });
  kube.refuse = ({ verb, kind }) =>
    verb === "create" && kind === "Secret" && objects.list("secrets").length >= maxSecrets ? refusal : undefined;
  for (const name of ["x-kvorum-operator", "x-kvorum-backup", "x-connection"]) objects.delete("secrets", name);
  await simulation.settle({ paused: false });
  expect([memberSecretNames(), objects.list("secrets").length]).toEqual(["members", maxSecrets]);
});

describe.each(["stay", "are deleted with it"])("a deleted StatefulSet whose pods %s", (podBehavior) => {
  async function deleteStatefulSet(): Promise<void> {
    const { objects } = simulation;
    await simulation.settle({ paused: true });
    if (podBehavior === "stay")
      for (const { metadata } of objects.list("pods"))
        objects.patch("pods", metadata.name, { metadata: { ownerReferences: null } });
    else simulation.lostIncarnation = simulation.cluster().metadata.uid;
    objects.delete("statefulSets", "x");
    await simulation.settle();
    await simulation.settle({ paused: false });
  }

  test.each(["x-kvorum-member-3", "x-kvorum-backup"])(
    "the StatefulSet is re-created although the Secret %s, which no pod reads, is rejected",
    async (name) => {
      refuseSecret(name);
      if (name === "x-kvorum-backup") simulation.objects.delete("secrets", name);
      else await simulation.settle({ replicas: 4 });
      await deleteStatefulSet();
      expect(state()).toEqual([true, ["PerMember", "PerMember", "PerMember"], []]);
    },
  );

  test("the StatefulSet is re-created with the shared certificate while a member's own Secret is rejected", async () => {
    await revertToSharedCertificate();
    refuseSecret("x-kvorum-member-1");
    await deleteStatefulSet();
    expect(state()).toEqual([true, ["Shared", "Shared", "Shared"], []]);
  });

  test("the StatefulSet is not re-created while a member has no certificate", async () => {
    refuseSecret("x-kvorum-member-2");
    simulation.objects.delete("secrets", "x-kvorum-member-2");
    await deleteStatefulSet();
    expect(simulation.objects.find("statefulSets", "x")).toBeUndefined();
  });
});
