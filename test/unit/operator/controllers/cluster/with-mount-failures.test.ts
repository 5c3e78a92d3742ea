import { expect, test } from "vitest";
import { MOUNT_WAIT_MS, withMountFailures } from "#/operator/controllers/cluster/observe/with-mount-failures.ts";
import { NOW_MS, observed, unreachable } from "#/test/unit/operator/plan/observed.ts";

const event = (reason, note, uid = "p0") => ({ reason, note, regarding: { uid }, metadata: {} });
const OF_DATA = event("FailedMount", 'volume "pv"');
const FOUND = { report: 'FailedMount: volume "pv"', isOfData: true };

test.each([
  ["is not read just before the limit", MOUNT_WAIT_MS - 1, [OF_DATA], undefined],
  ["is read at the limit", MOUNT_WAIT_MS, [OF_DATA], FOUND],
  ["takes precedence over the kubelet's summary", MOUNT_WAIT_MS, [OF_DATA, event("FailedMount", "timed out")], FOUND],
  ["has ended if the pod has made progress since", MOUNT_WAIT_MS, [OF_DATA, event("Pulling", "")], undefined],
  ["does not count for a later pod", MOUNT_WAIT_MS, [event("FailedMount", 'volume "pv"', "earlier")], undefined],
])("a failed mount %s", async (_name, waitMs, items, expected) => {
  const objects = {
    pods: [{ ordinal: 0, pod: { metadata: {}, spec: { nodeName: "n" } } }],
    claims: [{ ordinal: 0, claim: { spec: { volumeName: "pv" } } }],
  };
  const observation = observed(1, { pods: [unreachable(0, { sinceMs: NOW_MS - waitMs })] });
  const { pods } = await withMountFailures({ list: async () => ({ items }) }, objects, observation);
  expect(pods[0].mountFailure).toEqual(expected);
});
