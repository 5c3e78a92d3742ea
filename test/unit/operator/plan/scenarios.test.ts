import { describe, expect, test } from "vitest";
import { passTime } from "#/test/simulation/operator/faults.ts";
import { PlanRunner } from "#/test/simulation/operator/plan-runner.ts";
import { TEMPLATES, type World, emptyWorld, healthyWorld, slotAt } from "#/test/simulation/operator/world.ts";

/** Returns the steps that add a member whose pod is waiting. */
const joinSteps = (ordinal: number): readonly string[] => [
  `AddLearner ${ordinal}`,
  `GrantJoin x-${ordinal}`,
  `Promote ${ordinal}`,
];
/** Returns the steps that remove a member that is not the leader. */
const removalSteps = (ordinal: number): readonly string[] => [
  `RemoveMember ${ordinal}`,
  `DeleteClaim ${ordinal}`,
  `ScaleStatefulSet ${ordinal}`,
];
const DONE = "None AsWanted";

const scaleTo = (size: number) => (world: World) => {
  world.desiredSize = size;
};
const loseDisk = (ordinal: number) => (world: World) => {
  Object.assign(slotAt(world, ordinal), { pod: undefined, claim: undefined });
};
const losePod = (ordinal: number) => (world: World) => {
  slotAt(world, ordinal).pod = undefined;
};
const takeDown = (ordinal: number) => (world: World) => {
  slotAt(world, ordinal).isDown = true;
};
const bringUp = (ordinal: number) => (world: World) => {
  slotAt(world, ordinal).isDown = false;
};
const setTemplate = (next: number) => (world: World) => {
  world.template = next;
};

function cluster(size: number, leader = 0): PlanRunner {
  return new PlanRunner(healthyWorld(11, size, leader));
}

describe("scaling", () => {
  test("a new cluster of three starts with one member (the seed), and the other two join one at a time", () => {
    const runner = new PlanRunner(emptyWorld(3, 3));
    expect(runner.runUntilSettled()).toEqual([
      "ScaleStatefulSet 3",
      "GrantSeed x-0",
      "LatchCluster",
      ...joinSteps(1),
      ...joinSteps(2),
      DONE,
    ]);
  });

  test("scaling 1→3→5→3→1 changes one member at a time, and keeps the first member", () => {
    const runner = cluster(1);
    expect(runner.change(scaleTo(3)).runUntilSettled()).toEqual([
      "ScaleStatefulSet 3",
      ...joinSteps(1),
      ...joinSteps(2),
      DONE,
    ]);
    expect(runner.change(scaleTo(5)).runUntilSettled()).toEqual([
      "ScaleStatefulSet 5",
      ...joinSteps(3),
      ...joinSteps(4),
      DONE,
    ]);
    expect(runner.change(scaleTo(3)).runUntilSettled()).toEqual([...removalSteps(4), ...removalSteps(3), DONE]);
    expect(runner.change(scaleTo(1)).runUntilSettled()).toEqual([...removalSteps(2), ...removalSteps(1), DONE]);
  });

  test("scaling 1→7 in one edit adds six members in sequence", () => {
    const joins = [1, 2, 3, 4, 5, 6].flatMap(joinSteps);
    expect(cluster(1).change(scaleTo(7)).runUntilSettled()).toEqual(["ScaleStatefulSet 7", ...joins, DONE]);
  });

  test("scaling 3→5→3 while the first learner is joining removes that learner at once", () => {
    const runner = cluster(3).change(scaleTo(5));
    runner.runThrough("GrantJoin x-3");
    expect(runner.change(scaleTo(3)).runUntilSettled()).toEqual([
      "RemoveMember 3",
      "DeleteClaim 4",
      "DeleteClaim 3",
      "ScaleStatefulSet 3",
      DONE,
    ]);
  });

  test("scaling 3→5→3 after the first learner's promotion removes the new voter", () => {
    const runner = cluster(3).change(scaleTo(5));
    runner.runThrough("Promote 3");
    expect(runner.change(scaleTo(3)).runUntilSettled()).toEqual([
      "DeleteClaim 4",
      "ScaleStatefulSet 4",
      ...removalSteps(3),
      DONE,
    ]);
  });

  test("scaling 5→3→5 between a member's removal and its claim's deletion gives the pod a new disk before it rejoins", () => {
    for (const removedBehavior of ["Tell", "Crash"] as const) {
      const runner = new PlanRunner(healthyWorld(11, 5, 0), removedBehavior).change(scaleTo(3));
      runner.runThrough("RemoveMember 4");
      expect(runner.change(scaleTo(5)).runUntilSettled()).toEqual([
        "DeleteClaim 4",
        "DeletePod x-4",
        ...joinSteps(4),
        DONE,
      ]);
    }
  });

  test("scaling 11→9 removes ordinal 10 before ordinal 9", () => {
    expect(cluster(11).change(scaleTo(9)).runUntilSettled()).toEqual([...removalSteps(10), ...removalSteps(9), DONE]);
  });

  test("the leader transfers leadership to a remaining member before it is removed", () => {
    expect(cluster(3, 2).change(scaleTo(1)).runUntilSettled()).toEqual([
      "MoveLeader 2 to 0",
      ...removalSteps(2),
      ...removalSteps(1),
      DONE,
    ]);
  });

  test("a learner that does not catch up in ten minutes is removed, and rejoins with a new disk", () => {
    const runner = cluster(1).change(scaleTo(2));
    runner.runThrough("GrantJoin x-1");
    runner.settle().change(takeDown(1)).change(passTime);
    expect(runner.runThrough("RemoveMember 1")).toEqual(["RemoveMember 1"]);
    expect(runner.lastMessage).toContain("has not caught up since");
    expect(runner.change(bringUp(1)).runUntilSettled()).toEqual([
      "DeleteClaim 1",
      "DeletePod x-1",
      ...joinSteps(1),
      DONE,
    ]);
  });

  test("a healthy voter is not removed while another is down, but a dead surplus voter can be removed first", () => {
    const withVoterDown = cluster(3).change(scaleTo(2)).change(takeDown(1));
    expect(withVoterDown.runUntilSettled()).toEqual(["Wait MembershipBlocked"]);
    expect(withVoterDown.change(bringUp(1)).runUntilSettled()).toEqual([...removalSteps(2), DONE]);
    const withDeadSurplusVoter = cluster(3).change(scaleTo(1)).change(takeDown(1));
    expect(withDeadSurplusVoter.runUntilSettled()).toEqual([
      "RemoveMember 1",
      "DeleteClaim 1",
      "DeletePod x-1",
      "RemoveMember 2",
      "DeleteClaim 2",
      "ScaleStatefulSet 1",
      "Wait ScalingDown",
    ]);
    expect(withDeadSurplusVoter.change(bringUp(1)).runUntilSettled()).toEqual([DONE]);
  });

  test("no member is added while an additional voter could put the quorum at risk", () => {
    const runner = cluster(3).change(takeDown(2)).change(scaleTo(5));
    expect(runner.runUntilSettled()).toEqual(["ScaleStatefulSet 5", "Wait MembershipBlocked"]);
    expect(runner.change(bringUp(2)).runUntilSettled()).toEqual([...joinSteps(3), ...joinSteps(4), DONE]);
  });
});

describe("hibernation", () => {
  test("scaling to 0 and back keeps the members and disks", () => {
    const runner = cluster(3);
    const members = runner.world.members;
    expect(runner.change(scaleTo(0)).runUntilSettled()).toEqual(["ScaleStatefulSet 0", "None Hibernated"]);
    expect(runner.change(scaleTo(3)).runUntilSettled()).toEqual(["ScaleStatefulSet 3", DONE]);
    expect(runner.world.members).toEqual(members);
  });

  test("resuming at a smaller size starts all members before it scales down", () => {
    const runner = cluster(5).change(scaleTo(0));
    runner.runUntilSettled();
    expect(runner.change(scaleTo(3)).runUntilSettled()).toEqual([
      "ScaleStatefulSet 5",
      ...removalSteps(4),
      ...removalSteps(3),
      DONE,
    ]);
  });

  test("a learner is removed before the cluster hibernates", () => {
    const runner = cluster(1).change(scaleTo(2));
    runner.runThrough("GrantJoin x-1");
    expect(runner.change(scaleTo(0)).runUntilSettled()).toEqual([
      "RemoveMember 1",
      "ScaleStatefulSet 0",
      "None Hibernated",
    ]);
    expect(runner.change(scaleTo(1)).runUntilSettled()).toEqual([
      "ScaleStatefulSet 2",
      "DeleteClaim 1",
      "ScaleStatefulSet 1",
      DONE,
    ]);
  });
});

describe("crashes of the operator", () => {
  test("after MemberAdd, the operator continues with the same learner", () => {
    const runner = cluster(1).change(scaleTo(2));
    runner.runThrough("AddLearner 1");
    const learner = runner.world.members[1]?.id;
    runner.change((world) => (world.recorded.operation = undefined));
    expect(runner.runUntilSettled()).toEqual(["GrantJoin x-1", "Promote 1", DONE]);
    expect(runner.world.members[1]?.id).toBe(learner);
  });

  test("after MemberRemove, the pod and claim are still deleted even if the recorded operation is lost", () => {
    const runner = cluster(3).change(scaleTo(2));
    runner.runThrough("RemoveMember 2");
    runner.change((world) => (world.recorded.operation = undefined));
    expect(runner.runUntilSettled()).toEqual(["DeleteClaim 2", "ScaleStatefulSet 2", DONE]);
  });

  test.each(["GrantSeed x-0", "LatchCluster", "AddLearner 1", "GrantJoin x-1", "Promote 1"])(
    "after a crash before %s, the operator plans the same step again",
    (step) => {
      const runner = new PlanRunner(emptyWorld(2, 2));
      runner.crashBefore(step);
      expect(runner.runUntilSettled()[0]).toBe(step);
      expect(runner.runUntilSettled()).toEqual([DONE]);
    },
  );
});

describe("failures", () => {
  test("a lost pod returns as the same member", () => {
    const runner = cluster(3).change(losePod(1));
    expect(runner.runUntilSettled()).toEqual([DONE]);
  });

  test("a member that loses its pod and disk is replaced at the same ordinal", () => {
    const runner = cluster(3).change(loseDisk(1));
    const [first, , third] = runner.world.members.map(({ id }) => id);
    expect(runner.runUntilSettled()).toEqual(["StartReplace 1", "GrantJoin x-1", "FinishReplace 1", DONE]);
    expect(runner.world.members.map(({ id }) => id)).toEqual([first, expect.not.stringMatching("m3"), third]);
  });

  test("the operator waits indefinitely for a member that does not respond", () => {
    const runner = cluster(3).change(takeDown(1)).change(passTime);
    expect(runner.runUntilSettled()).toEqual(["Wait MemberUnhealthy"]);
    expect(runner.lastMessage).toContain("x-1 does not respond, not ready since");
  });

  test("losing all pods at once requires no membership change", () => {
    const runner = cluster(3).change(losePod(0)).change(losePod(1)).change(losePod(2));
    expect(runner.runUntilSettled()).toEqual([DONE]);
  });

  test("the operator changes nothing if two of three disks are lost", () => {
    const runner = cluster(3).change(loseDisk(0)).change(loseDisk(1));
    expect(runner.runUntilSettled()).toEqual(["Wait QuorumLost"]);
    expect(runner.lastMessage).toContain("no member or PVC is removed until the quorum returns");
  });

  test("a replacement member that also loses its disk is removed, and the replacement starts again", () => {
    const runner = cluster(3).change(loseDisk(1));
    runner.runThrough("GrantJoin x-1");
    runner.change(loseDisk(1));
    const replacementSteps = ["StartReplace 1", "GrantJoin x-1", "FinishReplace 1"];
    expect(runner.runUntilSettled()).toEqual(["RemoveMember 1", ...replacementSteps, DONE]);
  });

  test("a voter beyond the desired size that lost its disk is removed instead of replaced", () => {
    const runner = cluster(3).change(loseDisk(1)).change(scaleTo(1));
    expect(runner.runUntilSettled().slice(0, 2)).toEqual(["RemoveMember 1", "RemoveMember 2"]);
  });

  test("a StatefulSet that was scaled to 0 externally is scaled back up to the existing members", () => {
    const runner = cluster(3).change((world) => (world.replicas = 0));
    expect(runner.runUntilSettled()).toEqual(["ScaleStatefulSet 3", DONE]);
  });

  test("an externally removed member rejoins with a new disk, whether or not its process reports the removal", () => {
    for (const removedBehavior of ["Tell", "Crash"] as const) {
      const runner = new PlanRunner(healthyWorld(3, 3, 0), removedBehavior);
      runner.change((world) => (world.members = world.members.slice(0, 2)));
      // A crashed process cannot report which member its data belongs to, so the operator waits until it has been
      // unresponsive for long enough.
      if (removedBehavior === "Crash") expect(runner.runUntilSettled()).toEqual(["Wait ScalingUp"]);
      expect(runner.change(passTime).runUntilSettled()).toEqual([
        "DeleteClaim 2",
        "DeletePod x-2",
        ...joinSteps(2),
        DONE,
      ]);
    }
  });

  test("the bootstrap is repeated if the seed is lost before it was observed to start", () => {
    const runner = new PlanRunner(emptyWorld(1, 1));
    runner.runThrough("GrantSeed x-0");
    expect(runner.change(loseDisk(0)).runUntilSettled()).toEqual(["GrantSeed x-0", "LatchCluster", DONE]);
  });

  test("the bootstrap is not repeated if the seed is lost after it was observed to start", () => {
    const runner = new PlanRunner(emptyWorld(1, 1));
    runner.runThrough("GrantSeed x-0");
    runner.change((world) => (world.recorded.seed = { podUid: "p1", started: true }));
    expect(runner.change(loseDisk(0)).runUntilSettled()).toEqual(["Wait BootstrapInterrupted"]);
  });
});

describe("rollouts", () => {
  test("followers restart one at a time, and the leader restarts last, after a transfer to an updated follower", () => {
    expect(cluster(3, 0).change(setTemplate(TEMPLATES.next)).runUntilSettled()).toEqual([
      "DeletePod x-1",
      "DeletePod x-2",
      "MoveLeader 0 to 1",
      "DeletePod x-0",
      DONE,
    ]);
  });

  test("the only member is restarted without a leadership transfer", () => {
    expect(cluster(1).change(setTemplate(TEMPLATES.next)).runUntilSettled()).toEqual(["DeletePod x-0", DONE]);
  });

  test("no running member is restarted while another member is down", () => {
    const runner = cluster(3).change(setTemplate(TEMPLATES.next)).change(takeDown(2));
    // Restarting the member that is already down does no harm.
    expect(runner.runUntilSettled()).toEqual(["DeletePod x-2", "Wait RolloutInProgress"]);
    expect(runner.change(bringUp(2)).runUntilSettled().at(-1)).toBe(DONE);
  });

  test("a broken template stops the rollout at the first pod, and reverting it repairs that pod", () => {
    const runner = cluster(3).change(setTemplate(TEMPLATES.bad));
    expect(runner.runUntilSettled()).toEqual(["DeletePod x-1", "Wait RolloutInProgress"]);
    runner.change((world) => (world.slots[1]?.pod ? (world.slots[1].pod.isOld = true) : undefined));
    expect(runner.runUntilSettled()).toEqual(["Wait RolloutStalled"]);
    expect(runner.lastMessage).toContain("the rollout is stalled: x-1 does not respond");
    expect(runner.change(setTemplate(TEMPLATES.first)).runUntilSettled()).toEqual(["DeletePod x-1", DONE]);
  });

  test("reverting a broken template also repairs a single-member cluster", () => {
    const runner = cluster(1).change(setTemplate(TEMPLATES.bad));
    expect(runner.runUntilSettled()).toEqual(["DeletePod x-0", "Wait RolloutInProgress"]);
    expect(runner.change(setTemplate(TEMPLATES.first)).runUntilSettled()).toEqual(["DeletePod x-0", DONE]);
  });

  test("after a quorum loss, only a pod that the rollout broke is restarted", () => {
    const runner = cluster(3).change(setTemplate(TEMPLATES.bad));
    runner.runUntilSettled();
    runner.change(takeDown(2));
    expect(runner.runUntilSettled()).toEqual(["Wait QuorumLost"]);
    expect(runner.change(setTemplate(TEMPLATES.first)).runUntilSettled()).toEqual([
      "DeletePod x-1",
      "Wait RolloutInProgress",
    ]);
    const crashedBeforeRestart = cluster(3).change(setTemplate(TEMPLATES.next));
    crashedBeforeRestart.crashBefore("DeletePod x-1");
    expect(crashedBeforeRestart.change(takeDown(1)).change(takeDown(2)).runUntilSettled()).toEqual(["Wait QuorumLost"]);
  });

  test("a new cluster whose pods failed with a broken template bootstraps once the template is fixed", () => {
    const runner = new PlanRunner(emptyWorld(3, 3)).change(setTemplate(TEMPLATES.bad));
    expect(runner.runUntilSettled()).toEqual(["ScaleStatefulSet 3", "Wait Bootstrapping"]);
    expect(runner.change(setTemplate(TEMPLATES.first)).runUntilSettled()).toEqual([
      "DeletePod x-0",
      "DeletePod x-1",
      "DeletePod x-2",
      "GrantSeed x-0",
      "LatchCluster",
      ...joinSteps(1),
      ...joinSteps(2),
      DONE,
    ]);
  });
});
