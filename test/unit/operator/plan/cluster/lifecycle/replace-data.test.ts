import { describe, expect, test } from "vitest";
import { claim, NOW_MS, observed, pod, unreachable, voter, waiting } from "../../observed.ts";
import { partner } from "../partner/sites.ts";

const STOPPED = { replicas: 0, templateObserved: true };
const SEED = { seed: { podUid: "p0", started: false } };
const RESTORED = claim(0, { isRestored: true });
const ordinary = ({ cluster, claims }) => ({
  step: { kind: "Lifecycle", desired: cluster.desired, claims: claims.map(({ ordinal }) => ordinal) },
});
const idle = () => ({ step: { kind: "None" } });
const job = (kind) => ({ seedRestore: { store: "s", hasStore: true, job: { kind } } });

/** Plans a restore in a cluster of three whose pods have stopped. */
function decide(progress, { isRequested = false, ...overrides } = {}, planLifecycle = ordinary) {
  const inProgress = progress && { kind: "Restore", isAbandoned: false, canRollBack: true, ...progress };
  const stopped = { members: undefined, pods: [], statefulSet: STOPPED, recorded: {} };
  return replaceData(
    observed(3, { ...stopped, inPlaceRestore: { isRequested, inProgress }, ...overrides }),
    planLifecycle,
  );
}

const ABANDONED = { isAbandoned: true };
const SERVING = { recorded: { clusterId: "c1" }, members: [voter(0)], pods: [pod(0)], claims: [RESTORED] };

describe("a requested restore", () => {
  test.each([
    ["in a cluster that serves", undefined, SERVING],
    ["after an abandoned one that cannot roll back", { ...ABANDONED, canRollBack: false }, {}],
    ["after an abandoned one whose seed has its permit", ABANDONED, { recorded: SEED }],
    ["after an abandoned one that has lost its claim", ABANDONED, { ...SERVING, claims: [claim(0)] }],
    ["after an abandoned one that has lost its data", ABANDONED, { ...SERVING, pods: [waiting(0, "Lost")] }],
  ])("begins %s", (_, progress, overrides) => {
    expect(decide(progress, { ...overrides, isRequested: true }).step).toEqual({ kind: "BeginReplacement" });
    expect(decide(progress, overrides)?.step.kind).not.toBe("BeginReplacement");
  });

  test.each([
    ["in a hibernated cluster", undefined, { ...SERVING, cluster: { desired: 0 } }, undefined],
    ["in a cluster without an ID", undefined, {}, undefined],
    ["during another one", { canRollBack: false }, {}, "Lifecycle"],
    ["before an abandoned one has rolled back", ABANDONED, {}, "AbandonReplacement"],
    ["before an abandoned one that serves has ended", ABANDONED, SERVING, "EndReplacement"],
    ["while the restored member has no pod", ABANDONED, { ...SERVING, pods: [], members: undefined }, "Lifecycle"],
  ])("does not begin %s", (_, progress, overrides, kind) => {
    expect(decide(progress, { ...overrides, isRequested: true })?.step.kind).toBe(kind);
  });
});

const resumingFor = (ms) => ({ recorded: { operation: { type: "Resume", target: "x", startedMs: NOW_MS - ms } } });
const DEAD_NODE = { name: "n", state: "Unreachable" };

test.each([
  ["deletes its Job", job("Running"), "DeleteRestoreJob"],
  ["stops the pods", { ...job("Missing"), statefulSet: { replicas: 1 } }, "ScaleStatefulSet"],
  ["waits for the Job to stop", { ...job("Terminating"), ...resumingFor(59_999) }, "Wait"],
  ["gives up on the Job after a minute", { ...job("Terminating"), ...resumingFor(60_000) }, "AbandonReplacement"],
  ["waits for a pod that is stopping", { pods: [pod(0, { terminating: true })] }, "Wait"],
  ["waits for a silent pod that is not deleted yet", { pods: [unreachable(0)] }, "Wait"],
  ["leaves a silent, deleted pod behind", { pods: [unreachable(0, { terminating: true })] }, "AbandonReplacement"],
  ["leaves a pod on a dead node", { pods: [pod(0, { terminating: true, node: DEAD_NODE })] }, "AbandonReplacement"],
  ["ends once nothing runs", job("Missing"), "AbandonReplacement"],
])("a rollback %s", (_, overrides, kind) => {
  expect(decide(ABANDONED, overrides)).toMatchObject({
    step: { kind },
    reason: "RestoreFailed",
    operation: { type: "Resume" },
  });
});

const granted = (fields, overrides = {}) => ({
  partner: partner("Primary"),
  recorded: SEED,
  pods: [{ ...waiting(0, "Empty"), ...fields }],
  ...overrides,
});

describe("the permit of an abandoned restore", () => {
  test.each([
    ["by deleting the pod that it names", {}, { kind: "DeletePod", name: "x-0", uid: "p0" }],
    ["only once that pod is gone", { terminating: true }, { kind: "Wait", retryMs: 5000 }],
    ["once a new pod waits on an empty volume", { uid: "p9" }, { kind: "ForgetSeed" }],
  ])("is revoked in a site with a partner, %s", (_, fields, step) => {
    expect(decide(ABANDONED, granted(fields)).step).toEqual(step);
  });

  test.each([
    ["the restore is still wanted", {}, granted({})],
    ["the former data is gone", { ...ABANDONED, canRollBack: false }, granted({})],
    ["there is no partner", ABANDONED, granted({}, { partner: undefined })],
    ["the seed has no pod", ABANDONED, granted({}, { pods: [] })],
    ["the seed has accepted it", ABANDONED, granted(waiting(0, "Granted"))],
    ["the seed does not respond", ABANDONED, granted(unreachable(0))],
  ])("stays if %s", (_, progress, overrides) => {
    expect(decide(progress, overrides).step).toEqual({ kind: "Lifecycle", desired: 1, claims: [0] });
  });
});

describe("the restored cluster", () => {
  const FORMER = pod(1, { isForFormerData: true });

  test.each([
    ["does not start beside a former pod", [FORMER, waiting(0, "Empty")], "Wait"],
    ["is not stopped for a former pod once it runs", [FORMER, pod(0)], "Lifecycle"],
  ])("%s", (_, pods, kind) => {
    expect(decide({}, { pods }).step.kind).toBe(kind);
  });

  const claims = [RESTORED, claim(1), claim(2)];

  test.each([
    ["are hidden until it has a quorum", undefined, [0]],
    ["are surplus once it has one", [voter(0)], [0, 1, 2]],
  ])("has one member, and the former claims %s", (_, members, visible) => {
    expect(decide({}, { ...SERVING, claims, members }).step).toEqual({
      kind: "Lifecycle",
      desired: 1,
      claims: visible,
    });
  });

  test("grows only when every former claim is gone or kept", () => {
    const kept = [RESTORED, claim(1, { isKept: true })];
    expect(decide({}, { ...SERVING, claims: [...kept, claim(2)] }, idle)).toMatchObject({
      step: { kind: "Wait" },
      message: expect.stringMatching(/PVCs: data-x-2$/),
    });
    expect(decide({}, { ...SERVING, claims: kept }, idle).step).toEqual({ kind: "EndReplacement" });
  });

  test("keeps the pods below a promoted member, but not their claims", () => {
    expect(decide({ promotion: { ordinal: 2 } }).step).toEqual({ kind: "Lifecycle", desired: 3, claims: [2] });
  });
});

test.each([
  ["a step that may remove the obstacle goes first", ordinary, { step: { kind: "Lifecycle" } }],
  ["the obstacle is reported if nothing else is to do", idle, { reason: "RestoreBlocked" }],
])("if a dead node holds up a requested restore, %s", (_, planLifecycle, decision) => {
  const overrides = { ...SERVING, pods: [pod(0), unreachable(1, { node: DEAD_NODE })], isRequested: true };
  expect(decide(undefined, overrides, planLifecycle)).toMatchObject(decision);
});

test("a restore without obstacles keeps the reason for which it waits", () => {
  const decision = { step: { kind: "Wait" }, reason: "Bootstrapping" };
  expect(decide({}, {}, () => decision)).toEqual(decision);
});

test("a survivor's backup is restored once the cluster has no quorum", () => {
  const inPlaceRestore = { isRequested: true, isFromSurvivor: true };
  const observation = observed(3, { members: undefined, pods: [], inPlaceRestore });
  expect(replaceData(observation, ordinary).step).toEqual({ kind: "BeginReplacement" });
});

test("a promoted member without a quorum is planned as a cluster of one, although its claim was never restored", () => {
  const overrides = { recorded: { clusterId: "c1" }, pods: [unreachable(0)] };
  expect(decide({ kind: "Failover", promotion: { ordinal: 0, compared: [] } }, overrides).step).toEqual({
    kind: "Lifecycle",
    desired: 1,
    claims: [0],
  });
});
