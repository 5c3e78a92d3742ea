import { afterEach, expect, test } from "vitest";
import { DisasterCourse } from "./disaster-course.ts";

let course: DisasterCourse;
afterEach(() => course.simulation.stop());

async function play(move: string, ...args: readonly unknown[]): Promise<void> {
  expect(await course.play(move, args), `${move} is possible`).toBe(true);
}

test("with pod 0 down, a replaced site serves no client before the jump, and its pods start twice", async () => {
  course = await DisasterCourse.start(3);
  const { moves, simulation } = course;
  const { members, environment } = simulation;
  const former = moves.primaryOf("x");
  const [first] = moves.claims("x");
  for (const move of ["toggleLink", "followAdvice", "toggleLink"]) await play(move, "y");
  await play("toggleFence", "y");
  environment.crashing.add(first.metadata.uid);
  const [served, started] = [new Set<string>(), new Set<string>()];
  simulation.disturb = () => {
    for (const process of members.processes.values().filter(({ cluster }) => cluster === "x")) {
      const raft = members.raftOf(process);
      if (raft === former && !members.isHeld(process)) served.add(process.podName);
      if (raft && process.podName === "x-1") started.add(process.podUid);
    }
  };
  await play("ignoreSuccessor", "x", moves.cluster("y").status.clusterID);
  await play("wait");
  expect([...served]).toEqual([]);
  expect(moves.primaryOf("x")).toMatchObject({ history: former.history });
  expect(moves.primaryOf("x").revisionOffset).toBeGreaterThan(1e12);
  expect(members.processes.values().some((process) => members.isHeld(process))).toBe(false);
  expect([started.size, moves.condition("x", "VolumesKept")]).toEqual([2, undefined]);
});
