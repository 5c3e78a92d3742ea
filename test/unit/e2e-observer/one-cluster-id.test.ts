import { describe, expect, test } from "vitest";
import { oneClusterId } from "../../e2e/observer/one-cluster-id.ts";
import { observation, pod } from "./observations.ts";

describe("I4: there is one cluster id", () => {
  test("one everywhere is fine, also before there is any", () => {
    const { recordedClusterId, ...early } = observation(0, { pods: [] });
    expect(recordedClusterId).toBe("c1");
    expect(oneClusterId([early, observation(300)])).toEqual([]);
  });

  const other = { memberId: "b", clusterId: "c2", isLeader: true, hasLeader: true, raftTerm: 2 };
  test.each([
    [
      "a member that founded another cluster",
      observation(300, { pods: [pod("a", 0), pod("b", 1, { process: other })] }),
    ],
    ["a member list of another cluster", observation(300, { listedClusterId: "c2" })],
    ["another id in the status", observation(300, { recordedClusterId: "c2" })],
  ])("%s is reported", (_, conflicting) => {
    const [violation] = oneClusterId([observation(0), conflicting, observation(600)]);
    expect(violation).toMatch(/^there are 2 cluster ids: c1 \(x-0 at 0.0 s\), c2 \(.* at 0.3 s\)$/);
  });
});
