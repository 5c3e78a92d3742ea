import { expect, test } from "vitest";
import { restartForLogin } from "#/operator/plan/cluster/login-required.ts";
import { observed, pod, running } from "../observed.ts";

const locked = (ordinal, healthy = true) => ({ kind: "LoginRequired", memberId: `m${ordinal}`, healthy });

/** Returns the step for a cluster whose outdated pod x-0 requires a login. The pod x-1 has these changes. */
function nextStep(second, overrides = {}) {
  const pods = [
    pod(0, { process: locked(0), ready: true, upToDate: false }),
    pod(1, { process: locked(1), ready: true, ...second }),
  ];
  const cluster = { tls: { mode: "Disabled", newPodsUseTls: true } };
  return restartForLogin(observed(2, { members: undefined, cluster, pods, ...overrides }))?.step;
}

test.each([
  ["requires a login too", {}],
  ["has already restarted", { process: running(1) }],
])("a pod restarts with TLS if the other serves and %s", (_, second) => {
  expect(nextStep(second)).toEqual({ kind: "DeletePod", name: "x-0", uid: "p0" });
});

test.each([
  ["another pod is not ready", { ready: false }, {}],
  ["another pod is being deleted", { terminating: true }, {}],
  ["another member is unhealthy", { process: locked(1, false) }, {}],
  ["another member is starting", { process: { kind: "Starting" } }, {}],
  ["the new pod would have no TLS", {}, { cluster: {} }],
  ["the StatefulSet controller has not seen the template", {}, { statefulSet: { templateObserved: false } }],
  ["no member requires a login", {}, { pods: [pod(0, { upToDate: false }), pod(1)] }],
])("no pod restarts for the login if %s", (_, second, overrides) => {
  expect(nextStep(second, overrides)).toBeUndefined();
});
