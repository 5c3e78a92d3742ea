import { expect, test } from "vitest";
import { IdentityProber } from "#/operator/controllers/cluster/identity-prober.ts";
import { systemClock } from "#/operator/kube/clock.ts";
import { probePod } from "#/operator/controllers/cluster/observe/probe-members.ts";
import { RpcError } from "#/server/lib/rpc/status.ts";

const task = { step: "ReceivingSnapshot", doneBytes: 1, totalBytes: 2 };
const counted = { task, progress: 7, appliedIndex: 6 };

test.each([
  ["a starting member", { phase: "Starting" }, {}, counted],
  ["a running learner", {}, { isLearner: true }, counted],
  ["a voter that cannot read yet", {}, { isBehind: true }, counted],
  ["a healthy voter, without the counters that writes advance", {}, {}, { task }],
  ["a later release, without its unknown step", { task: { step: "New" } }, {}, {}],
])("a probe reports the progress of %s", async (_, fields, { isLearner = false, isBehind = false }, expected) => {
  const identity = { podName: "x-1", podUid: "p", clusterUid: "c", phase: "Running", volume: "Owned", ...counted };
  const client = {
    maintenance: { status: async () => ({ isLearner, leader: 1n, errors: [] }) },
    kv: {
      range: () => (isBehind ? Promise.reject(new RpcError(4, "late")) : Promise.resolve({})),
    },
  };
  const ports = {
    requestPeer: async () => ({ status: 200, text: JSON.stringify({ ...identity, ...fields }) }),
    podVersions: { get: () => "1.0.0" },
    members: { clientFor: () => client },
  };
  const pod = { metadata: { uid: "p" }, spec: { containers: [] }, status: { podIP: "127.0.0.1" } };
  const { process } = await probePod(
    { ...ports, clock: systemClock, prober: new IdentityProber(systemClock) } as never,
    pod as never,
  );
  expect(Object.fromEntries(Object.entries(process).filter(([name]) => name in counted))).toEqual(expected);
});
