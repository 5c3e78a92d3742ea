import { describe, expect, test } from "vitest";
import { oneClusterId } from "#/test/e2e/observer/one-cluster-id.ts";
import { observation, pod } from "./observations.ts";

describe("I4: there is only one cluster ID", () => {
  test("accepts the same ID everywhere, and a status that has no ID yet", () => {
    const { recordedClusterId, ...beforeBootstrap } = observation(0, { pods: [] });
    expect(recordedClusterId).toBe("c1");
    expect(oneClusterId([beforeBootstrap, observation(300)])).toEqual([]);
  });

  const otherClusterProcess = { memberId: "b", clusterId: "c2", isLeader: true, hasLeader: true, raftTerm: 2 };
  test.each([
    [
      "a member that bootstrapped a different cluster",
      observation(300, { pods: [pod("a", 0), pod("b", 1, { process: otherClusterProcess })] }),
    ],
    ["a member list from a different cluster", observation(300, { listedClusterId: "c2" })],
    ["a different ID in the status", observation(300, { recordedClusterId: "c2" })],
  ])("reports %s", (_, conflicting) => {
    const [violation] = oneClusterId([observation(0), conflicting, observation(600)]);
    expect(violation).toMatch(/^there are 2 cluster ids: c1 \(x-0 at 0.0 s\), c2 \(.* at 0.3 s\)$/);
  });
});
