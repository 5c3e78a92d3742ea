import { array, assert, constantFrom, nat, property, tuple } from "fast-check";
import { expect, test } from "vitest";
import { commonTlsMode, nextTlsMode, podTlsMode } from "#/operator/resources/tls/tls-mode.ts";
import { podTemplate } from "#/operator/resources/pod/pod-template.ts";
import type { EtcdClusterSpecInput } from "#/operator/types/cluster/etcd-cluster-spec.ts";
import type { EtcdClusterStatus } from "#/operator/types/cluster/etcd-cluster-status.ts";
import type { TlsMode } from "#/operator/types/cluster-spec/tls-schema.ts";
import { etcdCluster } from "#/test/support/operator/operator-objects.ts";
import { PLATFORM } from "#/test/support/operator/operator-platform.ts";
import { effectiveSettings } from "#/operator/types/cluster/effective-settings.ts";

const mode = constantFrom<TlsMode>("Disabled", "Optional", "Required");

const SEED = { podUid: "u", grantedAt: "2026-01-02T03:04:05Z", started: false };
const ADOPTING_SPEC = { bootstrap: { adopt: "former" } };
/**
 * The status that an earlier operator release, which did not enable TLS by default, wrote before it bootstrapped the
 * cluster.
 */
const LEGACY_STATUS = { observedGeneration: 1, endpoints: { client: "http://x-client.ns.svc:2379" } };

/**
 * The desired mode of a cluster, mostly with no mode in its spec. Each row has the existing template's mode, the
 * status, the spec and the expected mode.
 */
test.each<[string, TlsMode | undefined, EtcdClusterStatus, EtcdClusterSpecInput, TlsMode]>([
  ["a new cluster requires TLS", undefined, {}, {}, "Required"],
  ["a new cluster that bootstraps from a snapshot requires TLS", undefined, {}, restoringSpec(), "Required"],
  ["a new cluster requires TLS before its first reconcile", undefined, { observedGeneration: -1 }, {}, "Required"],
  [
    "a cluster that was reconciled but not bootstrapped requires TLS",
    undefined,
    reconciled("Required"),
    {},
    "Required",
  ],
  ["TLS is disabled if an earlier release has published a plaintext address", undefined, LEGACY_STATUS, {}, "Disabled"],
  [
    "TLS stays disabled in the next reconcile after a plaintext address was published",
    undefined,
    reconciled("Disabled"),
    {},
    "Disabled",
  ],
  [
    "TLS is optional for an adopting cluster even if a plaintext address was published",
    undefined,
    LEGACY_STATUS,
    ADOPTING_SPEC,
    "Optional",
  ],
  [
    "TLS is optional for a cluster that adopts volumes, so that their clients can still connect",
    undefined,
    {},
    ADOPTING_SPEC,
    "Optional",
  ],
  [
    "TLS is optional if the adoption is requested after the first reconcile",
    undefined,
    reconciled("Required"),
    ADOPTING_SPEC,
    "Optional",
  ],
  [
    "an adopting cluster with authentication requires TLS, because its clients have certificates",
    undefined,
    {},
    { ...ADOPTING_SPEC, auth: { enabled: true } },
    "Required",
  ],
  ["a bootstrap that started without TLS continues without it", "Disabled", {}, {}, "Disabled"],
  ["a bootstrap that started with TLS continues with it", "Required", { seed: SEED }, {}, "Required"],
  ["a cluster from an earlier release keeps TLS disabled", "Disabled", { clusterID: "c1" }, {}, "Disabled"],
  [
    "a cluster from an earlier release keeps TLS disabled if its StatefulSet is missing",
    undefined,
    { clusterID: "c1" },
    {},
    "Disabled",
  ],
  [
    "an interrupted bootstrap from an earlier release keeps TLS disabled",
    undefined,
    { ...LEGACY_STATUS, seed: SEED },
    {},
    "Disabled",
  ],
  ["an in-place restore from an earlier release keeps TLS disabled", undefined, { life: "u.r" }, {}, "Disabled"],
  ["the mode comes from the status if the StatefulSet is missing", undefined, bootstrapped("Required"), {}, "Required"],
  ["the StatefulSet's mode takes precedence over the status", "Optional", bootstrapped("Disabled"), {}, "Optional"],
  [
    "a leftover spec.bootstrap.adopt does not change the mode",
    "Required",
    bootstrapped("Required"),
    ADOPTING_SPEC,
    "Required",
  ],
  ["the spec's mode applies to a new cluster", undefined, {}, { tls: { mode: "Disabled" } }, "Disabled"],
  [
    "the spec's mode applies to an existing cluster",
    "Required",
    bootstrapped("Required"),
    { tls: { mode: "Disabled" } },
    "Disabled",
  ],
  [
    "setting only tls.names does not change the mode",
    "Disabled",
    bootstrapped("Disabled"),
    { tls: { names: ["a"] } },
    "Disabled",
  ],
])("%s", (_, template, status, spec, desired) => {
  expect(effectiveSettings({ ...etcdCluster(spec), status }, { applied: { tlsMode: template } }).settings.tlsMode).toBe(
    desired,
  );
});

function reconciled(tlsMode: TlsMode): EtcdClusterStatus {
  return { ...LEGACY_STATUS, tls: { mode: tlsMode } };
}

function bootstrapped(tlsMode: TlsMode): EtcdClusterStatus {
  return { clusterID: "c1", seed: { ...SEED, started: true }, tls: { mode: tlsMode } };
}

function restoringSpec(): EtcdClusterSpecInput {
  return { bootstrap: { restore: { storeRef: { name: "s" }, key: "k" } } };
}

test.each<[string, TlsMode, TlsMode | undefined, readonly TlsMode[], TlsMode]>([
  ["a new cluster starts in the desired mode", "Required", undefined, [], "Required"],
  ["a hibernated cluster resumes in the desired mode", "Required", "Disabled", [], "Required"],
  [
    "members without TLS move to Optional before Required",
    "Required",
    "Disabled",
    ["Disabled", "Disabled"],
    "Optional",
  ],
  [
    "the template stays Optional until the last pod is Optional",
    "Required",
    "Optional",
    ["Disabled", "Optional"],
    "Optional",
  ],
  [
    "the template becomes Required once all pods are Optional",
    "Required",
    "Optional",
    ["Optional", "Optional"],
    "Required",
  ],
  ["the template stays Required while the pods restart", "Required", "Required", ["Required", "Optional"], "Required"],
  [
    "members that require TLS move to Optional before Disabled",
    "Disabled",
    "Required",
    ["Required", "Required"],
    "Optional",
  ],
  [
    "the template becomes Disabled once all pods are Optional",
    "Disabled",
    "Optional",
    ["Optional", "Optional"],
    "Disabled",
  ],
])("%s", (_, desired, template, pods, next) => {
  expect(nextTlsMode(desired, { template, pods, hasCertificates: true, isClientCertificateReady: true })).toBe(next);
});

test("TLS stays disabled while the certificates do not exist", () => {
  const state = {
    template: "Disabled",
    pods: ["Disabled"],
    hasCertificates: false,
    isClientCertificateReady: false,
  } as const;
  expect(nextTlsMode("Optional", state)).toBe("Disabled");
});

test("members do not start requiring TLS before the client certificate is ready", () => {
  const state = {
    template: "Optional",
    pods: ["Optional"],
    hasCertificates: true,
    isClientCertificateReady: false,
  } as const;
  expect(nextTlsMode("Required", state)).toBe("Optional");
  expect(nextTlsMode("Required", { ...state, template: "Required" })).toBe("Required");
});

test("while pods run in two modes, clients get the mode that works with all members", () => {
  expect(commonTlsMode(["Disabled", "Optional"])).toBe("Disabled");
  expect(commonTlsMode(["Required", "Optional"])).toBe("Required");
});

test("pods with TLS disabled and required never run together, however the desired mode changes", async () => {
  await assert(
    property(
      array(mode, { minLength: 1, maxLength: 5 }),
      array(tuple(mode, nat({ max: 6 })), { maxLength: 12 }),
      (desiredModes, steps) => {
        let template: TlsMode = desiredModes[0] ?? "Disabled";
        const pods: TlsMode[] = Array.from({ length: 3 }, () => template);
        const settle = (desired: TlsMode, restarts: number): void => {
          for (let restart = 0; restart < restarts; restart++) {
            template = nextTlsMode(desired, { template, pods, hasCertificates: true, isClientCertificateReady: true });
            const outdated = pods.findIndex((podMode) => podMode !== template);
            if (outdated >= 0) pods[outdated] = template;
            expect(pods.includes("Disabled") && pods.includes("Required")).toBe(false);
          }
        };
        for (const [desired, restarts] of steps) settle(desired, restarts);
        const last = desiredModes.at(-1) ?? "Disabled";
        settle(last, 12);
        expect(pods).toEqual([last, last, last]);
        expect(commonTlsMode(pods)).toBe(last);
      },
    ),
  );
});

test("a pod's command shows its TLS mode, and the pod has the matching certificate and probe", () => {
  for (const tlsMode of ["Disabled", "Optional", "Required"] as const) {
    const template = podTemplate(etcdCluster(), PLATFORM, { tlsMode });
    expect(podTlsMode(template)).toBe(tlsMode);
    const [member] = template.spec.containers;
    const hasTls = tlsMode !== "Disabled";
    expect(template.spec.volumes.some((volume) => "secret" in volume)).toBe(hasTls);
    expect(member?.volumeMounts.some(({ mountPath }) => mountPath === "/etc/kvorum/tls")).toBe(hasTls);
    expect(member?.readinessProbe?.httpGet.port).toBe("health");
  }
  expect(podTemplate(etcdCluster(), PLATFORM, { tlsMode: "Disabled" })).toEqual(podTemplate(etcdCluster(), PLATFORM));
});
