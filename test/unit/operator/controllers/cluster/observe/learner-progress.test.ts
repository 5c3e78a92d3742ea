import { expect, test } from "vitest";
import { IdentityProber } from "../../../../../../operator/controllers/cluster/identity-prober.ts";
import { systemClock } from "../../../../../../operator/kube/clock.ts";
import { probePod } from "../../../../../../operator/controllers/cluster/observe/probe-members.ts";

test("a probe reports the progress of a running learner", async () => {
  const identity = { podName: "x-1", podUid: "p", clusterUid: "c", phase: "Running", volume: "Owned", progress: 7 };
  const ports = {
    requestPeer: async () => ({ status: 200, text: JSON.stringify(identity) }),
    podVersions: { get: () => "1.0.0" },
    members: {
      clientFor: () => ({ maintenance: { status: async () => ({ isLearner: true, leader: 1n, errors: [] }) } }),
    },
  };
  const pod = { metadata: { uid: "p" }, spec: { containers: [] }, status: { podIP: "127.0.0.1" } };
  expect(await probePod({ ...ports, prober: new IdentityProber(systemClock) } as never, pod as never)).toMatchObject({
    kind: "Running",
    progress: 7,
  });
});
