import { describe, expect, test } from "vitest";
import { quorumPreserved } from "#/test/e2e/observer/quorum-preserved.ts";
import { observation, member, pod, unresponsive, withoutMemberList } from "./observations.ts";

const [a, b, c] = [pod("a", 0), pod("b", 1), pod("c", 2)];

describe("I3: a quorum is healthy after every step of the operator", () => {
  test("accepts restarting one pod at a time", () => {
    const observations = [
      observation(0),
      observation(300, { pods: [a, b, { ...c, isTerminating: true }] }),
      observation(600, { pods: [a, b] }),
      observation(900, { pods: [a, b, { ...c, uid: "new" }] }),
      observation(1200, { pods: [a, { ...b, isTerminating: true }, { ...c, uid: "new" }] }),
    ];
    expect(quorumPreserved(observations)).toEqual([]);
  });

  test("reports a pod that the operator stops while another is down", () => {
    const observations = [
      observation(0, { pods: [a, b, unresponsive(c)] }),
      observation(300, { pods: [a, { ...b, isTerminating: true }, unresponsive(c)] }),
    ];
    expect(quorumPreserved(observations)).toEqual([
      "0.3 s: the operator stopped x-1, and 1 of 3 voters are healthy, 2 are needed",
    ]);
  });

  test("reports a second stopped pod even when the member list is unavailable", () => {
    const observations = [
      observation(0, { pods: [a, b, unresponsive(c)] }),
      withoutMemberList(observation(300, { pods: [a, b, unresponsive(c)] })),
      withoutMemberList(observation(600, { pods: [{ ...a, isTerminating: true }, b, unresponsive(c)] })),
    ];
    expect(quorumPreserved(observations)).toHaveLength(1);
  });

  test("ignores a pod that the scenario stops, but reports one that the operator stops at the same time", () => {
    const scenarioPod = { ...a, isStoppedByScenario: true };
    const bothTerminating = [{ ...scenarioPod, isTerminating: true }, { ...b, isTerminating: true }, c];
    expect(
      quorumPreserved([
        observation(0, { pods: [scenarioPod, b, c] }),
        observation(300, { pods: [{ ...scenarioPod, isTerminating: true }, b, c] }),
      ]),
    ).toEqual([]);
    expect(
      quorumPreserved([observation(0, { pods: [scenarioPod, b, c] }), observation(300, { pods: bothTerminating })]),
    ).toHaveLength(1);
  });

  test("ignores stopping an unresponsive pod only if it is also not ready", () => {
    for (const isReady of [false, true]) {
      const unresponsivePod = { ...unresponsive(a), isReady };
      const observations = [
        observation(0, { pods: [unresponsivePod, b, unresponsive(c)] }),
        observation(300, { pods: [{ ...unresponsivePod, isTerminating: true }, b, unresponsive(c)] }),
      ];
      expect(quorumPreserved(observations)).toHaveLength(isReady ? 1 : 0);
    }
  });

  test("reports a removal that leaves too few healthy voters", () => {
    const twoVoters = [member("a", 0), member("b", 1)];
    const observations = [
      observation(0, { pods: [a, unresponsive(b), c] }),
      observation(300, { pods: [a, unresponsive(b), c], members: twoVoters }),
    ];
    expect(quorumPreserved(observations)).toEqual([
      "0.3 s: the operator changed the voters (-c), and 1 of 2 voters are healthy, 2 are needed",
    ]);
  });

  test("accepts a replacement and a removal that leave a healthy quorum", () => {
    const votersAfterReplacement = [member("a", 0), member("d", 1), member("c", 2)];
    const observations = [
      observation(0, { pods: [a, pod("d", 1), c] }),
      observation(300, { pods: [a, pod("d", 1), c], members: votersAfterReplacement }),
      observation(600, { pods: [a, pod("d", 1), c], members: votersAfterReplacement.slice(0, 2) }),
    ];
    expect(quorumPreserved(observations)).toEqual([]);
  });

  test("accepts stopping all pods only for hibernation or deletion", () => {
    const pods = [a, b, c].map((runningPod) => ({ ...runningPod, isTerminating: true }));
    expect(quorumPreserved([observation(0), observation(300, { desiredReplicas: 0, pods })])).toEqual([]);
    expect(quorumPreserved([observation(0), observation(300, { isDeleting: true, pods })])).toEqual([]);
    expect(quorumPreserved([observation(0), observation(300, { pods })])).toHaveLength(1);
  });

  test("accepts restarting the only voter", () => {
    const singleVoter = { members: [member("a", 0)], desiredReplicas: 1 };
    expect(
      quorumPreserved([observation(0, { ...singleVoter, pods: [a] }), observation(300, { ...singleVoter, pods: [] })]),
    ).toEqual([]);
  });
});
