import { expect, test } from "vitest";
import { plan } from "#/operator/plan/plan.ts";
import { permitted, observed, pod, unreachable, waiting } from "#/test/unit/operator/plan/observed.ts";

const PERMITTED = { podUid: "p0", started: false };
const decide = (pods, seed, overrides = {}) =>
  plan(observed(1, { members: undefined, pods, ...permitted(seed), ...overrides }));

test.each([
  ["is about to start on its data", "LatchSeedStarted", [waiting(0, "Owned")], PERMITTED],
  ["was already seen to start", "Wait", [waiting(0, "Owned")], { ...PERMITTED, started: true }],
  ["has data without a recorded permit", "Wait", [waiting(0, "Owned")], undefined],
  ["does not respond after its permit", "Wait", [unreachable(0)], PERMITTED],
  ["is being deleted", "Wait", [{ ...waiting(0, "Empty"), terminating: true }], undefined],
  ["is missing", "Wait", [], PERMITTED],
])("if the seed's pod %s, the next step is %s", (_, kind, pods, seed) => {
  expect(decide(pods, seed).step.kind).toBe(kind);
});

test.each([
  ["p0", "Bootstrapping"],
  ["earlier", "BootstrapInterrupted"],
])("a repeated permit counts as an interruption only if the last one went to another pod: %s", (podUid, reason) => {
  expect(decide([waiting(0, "Empty")], { podUid, started: false })).toMatchObject({
    step: { kind: "GrantSeed" },
    reason,
  });
});

test("the permit for a promoted volume records its revision and its last one in the former cluster", () => {
  const promotion = { revision: 1_000_000_070, lackedRevisions: 3 };
  const { step } = decide([pod(0, { process: { kind: "Waiting", volume: "Empty", promotion } })], undefined);
  expect(step).toMatchObject({ kind: "GrantSeed", revision: 1_000_000_070, formerRevision: 67 });
});

test("a cluster that is scaled to zero stops its bootstrap only before the permit", () => {
  const [pods, scaledToZero] = [[waiting(0, "Empty")], { cluster: { desired: 0 } }];
  expect(decide(pods, undefined, scaledToZero).step).toEqual({ kind: "ScaleStatefulSet", replicas: 0 });
  expect(decide(pods, PERMITTED, scaledToZero).step.kind).toBe("GrantSeed");
});
