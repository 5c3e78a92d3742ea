import { describe, expect, test } from "vitest";
import { quorumPreserved } from "../../e2e/observer/quorum-preserved.ts";
import { observation, member, pod, unresponsive, withoutMemberList } from "./observations.ts";

const [a, b, c] = [pod("a", 0), pod("b", 1), pod("c", 2)];

describe("I3: a quorum is healthy after every step of the operator", () => {
  test("one pod after the other may be restarted", () => {
    const observations = [
      observation(0),
      observation(300, { pods: [a, b, { ...c, isTerminating: true }] }),
      observation(600, { pods: [a, b] }),
      observation(900, { pods: [a, b, { ...c, uid: "new" }] }),
      observation(1200, { pods: [a, { ...b, isTerminating: true }, { ...c, uid: "new" }] }),
    ];
    expect(quorumPreserved(observations)).toEqual([]);
  });

  test("a pod that the operator stops while another is down is reported", () => {
    const observations = [
      observation(0, { pods: [a, b, unresponsive(c)] }),
      observation(300, { pods: [a, { ...b, isTerminating: true }, unresponsive(c)] }),
    ];
    expect(quorumPreserved(observations)).toEqual([
      "0.3 s: the operator stopped x-1, and 1 of 3 voters are healthy, 2 are needed",
    ]);
  });

  test("a second stop is reported also when nobody lists members any more", () => {
    const observations = [
      observation(0, { pods: [a, b, unresponsive(c)] }),
      withoutMemberList(observation(300, { pods: [a, b, unresponsive(c)] })),
      withoutMemberList(observation(600, { pods: [{ ...a, isTerminating: true }, b, unresponsive(c)] })),
    ];
    expect(quorumPreserved(observations)).toHaveLength(1);
  });

  test("what the scenario stops is not the operator's step, and does not hide one", () => {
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

  test("a pod that neither answers nor is ready is no loss, and one that is ready may be", () => {
    for (const isReady of [false, true]) {
      const unresponsivePod = { ...unresponsive(a), isReady };
      const observations = [
        observation(0, { pods: [unresponsivePod, b, unresponsive(c)] }),
        observation(300, { pods: [{ ...unresponsivePod, isTerminating: true }, b, unresponsive(c)] }),
      ];
      expect(quorumPreserved(observations)).toHaveLength(isReady ? 1 : 0);
    }
  });

  test("a removal that leaves too few healthy voters is reported", () => {
    const two = [member("a", 0), member("b", 1)];
    const observations = [
      observation(0, { pods: [a, unresponsive(b), c] }),
      observation(300, { pods: [a, unresponsive(b), c], members: two }),
    ];
    expect(quorumPreserved(observations)).toEqual([
      "0.3 s: the operator changed the voters (-c), and 1 of 2 voters are healthy, 2 are needed",
    ]);
  });

  test("a removal and a swap that leave enough are fine", () => {
    const swapped = [member("a", 0), member("d", 1), member("c", 2)];
    const observations = [
      observation(0, { pods: [a, pod("d", 1), c] }),
      observation(300, { pods: [a, pod("d", 1), c], members: swapped }),
      observation(600, { pods: [a, pod("d", 1), c], members: swapped.slice(0, 2) }),
    ];
    expect(quorumPreserved(observations)).toEqual([]);
  });

  test("hibernation and deletion stop them all on purpose", () => {
    const pods = [a, b, c].map((runningPod) => ({ ...runningPod, isTerminating: true }));
    expect(quorumPreserved([observation(0), observation(300, { desiredReplicas: 0, pods })])).toEqual([]);
    expect(quorumPreserved([observation(0), observation(300, { isDeleting: true, pods })])).toEqual([]);
    expect(quorumPreserved([observation(0), observation(300, { pods })])).toHaveLength(1);
  });

  test("a lone voter may be restarted", () => {
    const singleVoter = { members: [member("a", 0)], desiredReplicas: 1 };
    expect(
      quorumPreserved([observation(0, { ...singleVoter, pods: [a] }), observation(300, { ...singleVoter, pods: [] })]),
    ).toEqual([]);
  });
});
