import { expect, test } from "vitest";
import { isContainerRunning } from "../../../../../operator/controllers/cluster/cluster-objects.ts";

test.each([
  [{ running: {} }, true],
  [{ waiting: { reason: "ContainerCreating" } }, false],
])("beside a running sidecar, a member's container in the state %j runs: %s", (state, expected) => {
  const containerStatuses = [
    { name: "linkerd-proxy", state: { running: {} } },
    { name: "member", state },
  ];
  expect(isContainerRunning({ status: { containerStatuses } })).toBe(expected);
});
