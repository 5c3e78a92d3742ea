import { expect, test } from "vitest";
import { belongsToCluster, podTemplate } from "#/operator/resources/pod/pod-template.ts";
import { isFromTemplate } from "#/operator/resources/workload/template-hash.ts";
import type { EtcdClusterSpecInput } from "#/operator/types/cluster/etcd-cluster-spec.ts";
import { ANNOTATIONS } from "#/operator/types/names.ts";
import { etcdCluster } from "#/test/support/operator/operator-objects.ts";
import { PLATFORM } from "#/test/support/operator/operator-platform.ts";

const templateOf = (spec: EtcdClusterSpecInput = {}) => podTemplate(etcdCluster(spec), PLATFORM);
const hashOf = (spec: EtcdClusterSpecInput = {}): string | undefined =>
  templateOf(spec).metadata.annotations?.[ANNOTATIONS.templateHash];

test("the member's command has its identity, the operator's public key and its addresses, followed by etcd's flags", () => {
  const [member] = templateOf().spec.containers;
  expect(member?.command).toEqual([
    "/kvorum/dist/bin/kvorum",
    "member",
    "--cluster-uid=uid-of-x",
    "--permit-public-key=cHVibGlj",
    "--peer-host-suffix=x-peers.ns.svc",
    "--data-dir=/var/lib/kvorum",
    "--health-port=2382",
    "--",
    "--heartbeat-interval=100",
    "--election-timeout=1000",
    "--quota-backend-bytes=5368709120",
  ]);
  expect(member?.env?.map(({ name }) => name)).toEqual(["POD_NAME", "POD_UID", "POD_NAMESPACE"]);
});

test("an unresponsive process is restarted after a minute, and leaves the Service after ten seconds", () => {
  const [member] = templateOf().spec.containers;
  const toleratedFailureSeconds = (probe = member?.livenessProbe): number =>
    (probe?.periodSeconds ?? 0) * (probe?.failureThreshold ?? 0);
  expect(toleratedFailureSeconds(member?.livenessProbe)).toBe(60);
  expect(toleratedFailureSeconds(member?.readinessProbe)).toBe(10);
  expect(toleratedFailureSeconds(member?.startupProbe)).toBe(180);
  expect(member?.livenessProbe?.httpGet).toEqual({ path: "/livez", port: "health" });
  expect(member?.readinessProbe?.httpGet).toEqual({ path: "/readyz", port: "health" });
});

const digest = `sha256:${"0".repeat(64)}`;

test.each<[string, EtcdClusterSpecInput]>([
  ["the operator's own image", {}],
  ["a pinned version", { version: "0.1.0" }],
  ["a digest without a version", { image: { digest } }],
])("%s is probed on the health port", (_, spec) => {
  const [member] = podTemplate(etcdCluster(spec), PLATFORM, { tlsMode: "Required" }).spec.containers;
  const probed = [member?.startupProbe, member?.livenessProbe, member?.readinessProbe].map(
    (probe) => member?.ports?.find(({ name }) => name === probe?.httpGet.port)?.containerPort,
  );
  expect(probed).toEqual([2382, 2382, 2382]);
  expect(member?.command).toContain("--health-port=2382");
});

test("only the data directory and /tmp are writable", () => {
  const { containers, volumes } = templateOf().spec;
  expect(containers[0]?.volumeMounts).toEqual([
    { name: "data", mountPath: "/var/lib/kvorum" },
    { name: "tmp", mountPath: "/tmp" },
  ]);
  expect(volumes).toEqual([{ name: "tmp", emptyDir: {} }]);
});

test("resources are passed through as strings, and omitted if there are none", () => {
  const resources = { requests: { cpu: 2, memory: "1Gi" }, limits: { memory: "2Gi" } };
  expect(templateOf({ resources }).spec.containers[0]?.resources).toEqual({
    requests: { cpu: "2", memory: "1Gi" },
    limits: { memory: "2Gi" },
  });
  expect(templateOf().spec.containers[0]).not.toHaveProperty("resources");
});

test("pull secrets and the pull policy are passed through", () => {
  const image = { pullSecrets: [{ name: "registry" }], pullPolicy: "Always" } as const;
  expect(templateOf({ image }).spec).toMatchObject({
    imagePullSecrets: [{ name: "registry" }],
    containers: [{ imagePullPolicy: "Always" }],
  });
});

test.each<[string, EtcdClusterSpecInput]>([
  ["another image", { image: { repository: "mirror/kvorum" } }],
  ["another flag", { server: { extraArgs: [{ name: "max-txn-ops", value: "1" }] } }],
  ["other resources", { resources: { requests: { cpu: "1" } } }],
  ["another placement", { scheduling: { podAntiAffinity: "Required" } }],
])("%s makes the pods out of date", (_, spec) => {
  const old = { annotations: { [ANNOTATIONS.templateHash]: hashOf() ?? "" } };
  expect(isFromTemplate(old, templateOf())).toBe(true);
  expect(isFromTemplate(old, templateOf(spec))).toBe(false);
});

test.each<[string, EtcdClusterSpecInput]>([
  ["a higher replica count", { replicas: 5 }],
  ["a larger volume that changes no flag", { storage: { size: "20Gi" }, server: { quotaBackendBytes: "5Gi" } }],
  ["a pause", { paused: true }],
  ["another disruption budget", { disruption: { podDisruptionBudget: "None" } }],
  ["another client list", { access: { clients: [] } }],
  ["another deletion policy", { deletionPolicy: "Delete" }],
])("%s does not make the pods out of date", (_, spec) => {
  expect(hashOf(spec)).toBe(hashOf({ server: { quotaBackendBytes: "5Gi" } }));
});

test("a pod or template that the operator did not create is out of date", () => {
  expect(isFromTemplate(undefined, templateOf())).toBe(false);
  expect(isFromTemplate({}, {})).toBe(false);
});

test("a member's pod has no store settings, even if its cluster was bootstrapped from a backup", () => {
  const restore = { storeRef: { name: "s" }, key: "a.db" };
  expect(templateOf({ bootstrap: { restore } })).toEqual(templateOf());
});

test("a pod belongs to its EtcdCluster before and after an in-place restore, and not to another one with the same name", () => {
  const pod = podTemplate({ ...etcdCluster(), status: { life: "uid-of-x.r" } }, PLATFORM);
  for (const template of [templateOf(), pod]) {
    expect(belongsToCluster(template, "uid-of-x")).toBe(true);
    expect(belongsToCluster(template, "uid-of")).toBe(false);
    expect(belongsToCluster(template, "another")).toBe(false);
  }
});
