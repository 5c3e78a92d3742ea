import { expect, test } from "vitest";
import { readyPodsToKeep, readyPodsToKeepForDamage } from "#/operator/plan/cluster/disruption.ts";
import { learnerAt, observed, pod, running, unreachable, voter } from "../observed.ts";

const ordinals = (size: number): readonly number[] => Array.from({ length: size }, (_, ordinal) => ordinal);
const pods = (size: number) => ordinals(size).map((ordinal) => pod(ordinal));
const voters = (size: number) => ordinals(size).map((ordinal) => voter(ordinal));
const learnerPod = (ordinal: number, healthy = true) =>
  pod(ordinal, { ready: false, process: running(ordinal, { isLearner: true, healthy }) });

test.each([
  [1, 0],
  [2, 1],
  [3, 2],
  [4, 3],
  [5, 3],
  [6, 4],
  [7, 4],
])("with %i members, %i pods must stay ready", (size, expected) => {
  const { pods: all, members = [] } = observed(size);
  expect(readyPodsToKeep(all, members, size)).toBe(expected);
});

test("counts a learner that is about to be promoted, but not one that is still starting", () => {
  const members = [...voters(3), learnerAt(3)];
  expect(readyPodsToKeep([...pods(3), learnerPod(3)], members, 4)).toBe(3);
  expect(readyPodsToKeep([...pods(3), learnerPod(3, false)], members, 4)).toBe(2);
  expect(readyPodsToKeep([...pods(3), unreachable(3, { ready: false })], members, 4)).toBe(2);
});

test("does not count a replacement learner in addition to the voter that it replaces", () => {
  const members = [...voters(3), learnerAt(2, "m9")];
  const successor = pod(2, { ready: false, process: running(2, { memberId: "m9", isLearner: true }) });
  expect(readyPodsToKeep([...pods(2), successor], members, 4)).toBe(2);
});

test("a ready pod whose member was removed does not allow an extra eviction", () => {
  expect(readyPodsToKeep(pods(4), voters(3), 3)).toBe(3);
});

test.each([
  [7, 5],
  [6, 4],
  [5, 4],
  [4, 3],
  [3, 2],
  [2, 1],
])("with %i members and the last one about to be removed, %i pods must stay ready", (size, expected) => {
  expect(readyPodsToKeep(pods(size), voters(size), size - 1)).toBe(expected);
});

const damagedPod = (ordinal) => pod(ordinal, { process: running(ordinal, { damage: [{ file: "f", reason: "r" }] }) });
const ONE_INTACT = [pod(0), damagedPod(1), damagedPod(2)];

test.each([
  ["one of three is intact", ONE_INTACT, undefined, 3],
  ["two of three are intact", [...pods(2), damagedPod(2)], undefined, 0],
  ["a second intact pod is not ready", [...ONE_INTACT, unreachable(3)], undefined, 3],
  ["only two are ready", [pod(0), damagedPod(1), unreachable(2)], undefined, 0],
  ["a replacement deletes the claim", ONE_INTACT, { type: "Replace", phase: "DeleteClaim" }, 0],
  ["a replacement evicts the pod", ONE_INTACT, { type: "Replace", phase: "DeletePod" }, 0],
  ["a replacement waits", ONE_INTACT, { type: "Replace", phase: "Wait" }, 3],
  ["a rollout evicts a pod", ONE_INTACT, { type: "Rollout", phase: "DeletePod" }, 3],
])("the budget protects the last intact copy from a drain: %s", (_, all, operation, expected) => {
  expect(readyPodsToKeepForDamage(all, operation)).toBe(expected);
});

test("does not count a learner whose pod runs another member", () => {
  const other = pod(3, { ready: false, process: running(3, { memberId: "m9" }) });
  expect(readyPodsToKeep([...pods(3), other], [...voters(3), learnerAt(3)], 4)).toBe(2);
});

test.each([
  ["is a ready voter", pods(5), voters(5), 4, 4],
  ["is down", [...pods(4), unreachable(4)], voters(5), 4, 3],
  ["was already removed", pods(6), voters(5), 5, 4],
  ["stops with all others for a hibernation", pods(5), voters(5), 0, 3],
])("the budget anticipates only the removal of a ready voter: the last member %s", (_, all, members, desired, kept) => {
  expect(readyPodsToKeep(all, members, desired)).toBe(kept);
});

test("does not count a learner whose pod does not exist yet", () => {
  expect(readyPodsToKeep(pods(3), [...voters(3), learnerAt(3)], 4)).toBe(2);
});
