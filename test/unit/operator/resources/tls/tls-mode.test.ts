import { array, assert, constantFrom, nat, property, tuple } from "fast-check";
import { expect, test } from "vitest";
import {
  commonTlsMode,
  nextTlsMode,
  podTlsMode,
  desiredTlsMode,
} from "../../../../../operator/resources/tls/tls-mode.ts";
import { podTemplate } from "../../../../../operator/resources/pod/pod-template.ts";
import type { EtcdClusterSpecInput } from "../../../../../operator/types/cluster/etcd-cluster-spec.ts";
import type { EtcdClusterStatus } from "../../../../../operator/types/cluster/etcd-cluster-status.ts";
import type { TlsMode } from "../../../../../operator/types/cluster-spec/tls-schema.ts";
import { etcdCluster } from "../../../../support/operator-objects.ts";
import { PLATFORM } from "../../../../support/operator-platform.ts";

const mode = constantFrom<TlsMode>("Disabled", "Optional", "Required");

const SEED = { podUid: "u", grantedAt: "2026-01-02T03:04:05Z", started: false };
const ADOPTING_SPEC = { bootstrap: { adopt: "former" } };
/** The status that an operator without a TLS default wrote before it bootstrapped the cluster. */
const LEGACY_STATUS = { observedGeneration: 1, endpoints: { client: "http://x-client.ns.svc:2379" } };

/**
 * The desired mode of a cluster, mostly with no mode in its spec. Each row has the existing template's mode, the
 * status, the spec and the expected mode.
 */
test.each<[string, TlsMode | undefined, EtcdClusterStatus, EtcdClusterSpecInput, TlsMode]>([
  ["a new cluster has TLS", undefined, {}, {}, "Required"],
  ["so has one that begins with a snapshot", undefined, {}, restoringSpec(), "Required"],
  ["also before any operator has looked", undefined, { observedGeneration: -1 }, {}, "Required"],
  ["so has one that was looked at, and not founded", undefined, reconciled("Required"), {}, "Required"],
  ["unless an earlier release has told its address without", undefined, LEGACY_STATUS, {}, "Disabled"],
  ["which stays so at the next look", undefined, reconciled("Disabled"), {}, "Disabled"],
  ["but for volumes that it adopts", undefined, LEGACY_STATUS, ADOPTING_SPEC, "Optional"],
  ["one that adopts volumes takes their clients, too", undefined, {}, ADOPTING_SPEC, "Optional"],
  ["also if it is told after a look", undefined, reconciled("Required"), ADOPTING_SPEC, "Optional"],
  ["unless they have certificates", undefined, {}, { ...ADOPTING_SPEC, auth: { enabled: true } }, "Required"],
  ["a founding goes on as it was begun", "Disabled", {}, {}, "Disabled"],
  ["also with TLS", "Required", { seed: SEED }, {}, "Required"],
  ["a cluster of an earlier release stays plain", "Disabled", { clusterID: "c1" }, {}, "Disabled"],
  ["without its StatefulSet, too", undefined, { clusterID: "c1" }, {}, "Disabled"],
  ["that of an interrupted founding, too", undefined, { ...LEGACY_STATUS, seed: SEED }, {}, "Disabled"],
  ["that of a restore in place, too", undefined, { life: "u.r" }, {}, "Disabled"],
  ["the status says how a lost StatefulSet was", undefined, bootstrapped("Required"), {}, "Required"],
  ["and the StatefulSet how a status was", "Optional", bootstrapped("Disabled"), {}, "Optional"],
  [
    "a wish to adopt that is left in the spec changes nothing",
    "Required",
    bootstrapped("Required"),
    ADOPTING_SPEC,
    "Required",
  ],
  ["what the spec says counts for new ones", undefined, {}, { tls: { mode: "Disabled" } }, "Disabled"],
  ["and for all others", "Required", bootstrapped("Required"), { tls: { mode: "Disabled" } }, "Disabled"],
  ["names alone say nothing about it", "Disabled", bootstrapped("Disabled"), { tls: { names: ["a"] } }, "Disabled"],
])("%s", (_, template, status, spec, desired) => {
  expect(desiredTlsMode({ ...etcdCluster(spec), status }, template)).toBe(desired);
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
  ["a new cluster begins with what is wanted", "Required", undefined, [], "Required"],
  ["a hibernated one resumes with it", "Required", "Disabled", [], "Required"],
  ["plain members take both first", "Required", "Disabled", ["Disabled", "Disabled"], "Optional"],
  ["until the last of them does", "Required", "Optional", ["Disabled", "Optional"], "Optional"],
  ["then they ask for TLS", "Required", "Optional", ["Optional", "Optional"], "Required"],
  ["one after the other", "Required", "Required", ["Required", "Optional"], "Required"],
  ["and back the same way", "Disabled", "Required", ["Required", "Required"], "Optional"],
  ["to the end", "Disabled", "Optional", ["Optional", "Optional"], "Disabled"],
])("%s", (_, desired, template, pods, next) => {
  expect(nextTlsMode(desired, { template, pods, hasCertificates: true, isClientCertificateReady: true })).toBe(next);
});

test("pods do not wait for a certificate that cannot be made", () => {
  const state = {
    template: "Disabled",
    pods: ["Disabled"],
    hasCertificates: false,
    isClientCertificateReady: false,
  } as const;
  expect(nextTlsMode("Optional", state)).toBe("Disabled");
});

test("members do not ask for TLS before applications could have it", () => {
  const state = {
    template: "Optional",
    pods: ["Optional"],
    hasCertificates: true,
    isClientCertificateReady: false,
  } as const;
  expect(nextTlsMode("Required", state)).toBe("Optional");
  expect(nextTlsMode("Required", { ...state, template: "Required" })).toBe("Required");
});

test("while two modes run side by side clients are told the one that reaches all members", () => {
  expect(commonTlsMode(["Disabled", "Optional"])).toBe("Disabled");
  expect(commonTlsMode(["Required", "Optional"])).toBe("Required");
});

test("whatever is wanted in between, pods without TLS and such that want it never run side by side", () => {
  assert(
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

test("a pod says by its command how it takes clients, and has the certificate and probes for that", () => {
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
