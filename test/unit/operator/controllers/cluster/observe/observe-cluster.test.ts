import { expect, test } from "vitest";
import { observedPods } from "#/operator/controllers/cluster/observe/observe-cluster.ts";
import { ProgressTracker } from "#/operator/controllers/cluster/progress-tracker.ts";
import { SinceTracker } from "#/operator/controllers/cluster/since-tracker.ts";

test.each([
  ["runs and does not respond", { running: {} }, "Unreachable", 1000],
  ["runs and responds", { running: {} }, "Starting", undefined],
  ["waits for its image", { waiting: { reason: "ContainerCreating" } }, "Unreachable", undefined],
])("when a member that %s beside a running sidecar became unresponsive", (_, state, kind, expected) => {
  const containerStatuses = [
    { name: "linkerd-proxy", state: { running: {} } },
    { name: "member", state },
  ];
  const pod = { metadata: { name: "main-0", uid: "p" }, status: { containerStatuses } };
  const cluster = { metadata: { name: "main", uid: "c" }, spec: {} };
  const trackers = { unresponsive: new SinceTracker(), progress: new ProgressTracker() };
  const [observed] = observedPods(cluster, {}, [{ ordinal: 0, pod, process: { kind } }], trackers, 1000);
  expect(observed.unresponsiveSinceMs).toBe(expected);
});
