import { describe, expect, test } from "vitest";
import { plan } from "#/operator/plan/plan.ts";
import { seedingOf } from "#/operator/plan/cluster/seeding/phases.ts";
import {
  permitted,
  promoting,
  rows,
  claim,
  NOW_MS,
  observed,
  pod,
  unreachable,
  voter,
  waiting,
  replacing,
  restoreRequested,
  snapshot,
} from "#/test/unit/operator/plan/observed.ts";
import { partner } from "../partner/sites.ts";

const STOPPED = { replicas: 0, templateObserved: true };
const SEED = permitted({ podUid: "p0", started: false });
const RESTORED = claim(0, { isRestored: true });
const job = (kind) => ({ seedRestore: { store: "s", hasStore: true, job: { kind } } });

/** Plans a restore in a cluster of three whose pods have stopped. */
function decide(progress, { isRequested = false, ...overrides } = {}) {
  const stopped = { members: undefined, pods: [], statefulSet: STOPPED, recorded: {}, claims: [RESTORED] };
  const begun = progress && { ...replacing(progress), ...(progress.source !== "Volume" && job("Missing")) };
  return plan(observed(3, { ...stopped, ...begun, ...(isRequested && restoreRequested()), ...overrides }));
}

const ABANDONED = { isAbandoned: true };
const COMMITTED = { ...ABANDONED, wayBack: undefined };
const SERVING = { recorded: { clusterId: "c1" }, members: [voter(0)], pods: [pod(0)], claims: [RESTORED] };

describe("a requested restore", () => {
  test.each([
    ["in a cluster that serves", undefined, SERVING],
    ["after an abandoned one that cannot roll back", { ...ABANDONED, wayBack: undefined }, {}],
    ["after an abandoned one whose seed has its permit", ABANDONED, SEED],
    [
      "after one whose seed has started and lost its claim",
      {},
      { ...permitted({ started: true }), claims: [claim(0)] },
    ],
  ])("begins %s", (_, progress, overrides) => {
    expect(decide(progress, { ...overrides, isRequested: true }).step.kind).toBe("BeginReplacement");
    expect(decide(progress, overrides)?.step.kind).not.toBe("BeginReplacement");
  });

  test.each([
    ["in a hibernated cluster", undefined, { ...SERVING, cluster: { desired: 0 } }, "Wait"],
    ["in a cluster without an ID", undefined, {}, "ScaleStatefulSet"],
    ["during another one", { wayBack: undefined }, {}, "ScaleStatefulSet"],
    ["before an abandoned one has rolled back", ABANDONED, {}, "AbandonReplacement"],
    ["before an abandoned one that serves has ended", COMMITTED, SERVING, "EndReplacement"],
    [
      "before one that has lost its data has ended",
      COMMITTED,
      { ...SERVING, pods: [waiting(0, "Lost")] },
      "EndReplacement",
    ],
    [
      "while the restored member has no pod",
      COMMITTED,
      { ...SERVING, pods: [], members: undefined },
      "ScaleStatefulSet",
    ],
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
  ...SEED,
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
    ["the former data is gone", { ...ABANDONED, wayBack: undefined }, granted({})],
    ["there is no partner", ABANDONED, granted({}, { partner: undefined })],
    ["the seed has no pod", ABANDONED, granted({}, { pods: [] })],
    ["the seed has accepted it", ABANDONED, granted(waiting(0, "Granted"))],
    ["the seed does not respond", ABANDONED, granted(unreachable(0))],
  ])("stays if %s", (_, progress, overrides) => {
    expect(decide(progress, overrides).step).toEqual({ kind: "ScaleStatefulSet", replicas: 1 });
  });
});

describe("the restored cluster", () => {
  const FORMER = pod(1, { isForFormerData: true });

  test.each([
    ["does not start beside a former pod", [FORMER, waiting(0, "Empty")], "Wait"],
    ["is not stopped for a former pod once it runs", [FORMER, pod(0)], "LatchCluster"],
  ])("%s", (_, pods, kind) => {
    expect(decide({}, { pods }).step.kind).toBe(kind);
  });

  const claims = [RESTORED, claim(1), claim(2)];

  test("gives the former claims no pods while it has no quorum", () => {
    expect(decide({}, { ...SERVING, claims, members: undefined }).step).toEqual({
      kind: "ScaleStatefulSet",
      replicas: 1,
    });
  });

  test("grows beside a kept copy", () => {
    expect(decide({}, { ...SERVING, claims: [RESTORED, claim(1, { isKept: true })] }).step).toEqual({
      kind: "EndReplacement",
    });
  });

  test("runs the pods below a promoted member", () => {
    expect(decide({ source: "Volume", ordinal: 2 }).step).toEqual({ kind: "ScaleStatefulSet", replicas: 3 });
  });
});

test.each([
  ["a step that may remove the obstacle goes first", 1, { step: { kind: "ScaleStatefulSet" } }],
  ["the obstacle is reported if nothing else is to do", 3, { reason: "RestoreBlocked" }],
])("if a dead node holds up a requested restore, %s", (_, replicas, decision) => {
  const pods = [pod(0), pod(1), unreachable(2, { node: DEAD_NODE })];
  const statefulSet = { replicas, templateObserved: true };
  expect(plan(observed(3, { pods, statefulSet, ...restoreRequested() }))).toMatchObject(decision);
});

test("a survivor's backup is restored once the cluster has no quorum", () => {
  const observation = observed(3, { members: undefined, pods: [], ...restoreRequested({ isFromSurvivor: true }) });
  expect(plan(observation).step.kind).toBe("BeginReplacement");
});

test("a promoted member that is silent has not lost its data, although its claim was never restored", () => {
  const overrides = { recorded: { clusterId: "c1" }, pods: [unreachable(0)], claims: [claim(0)] };
  const observation = observed(1, {
    ...overrides,
    members: undefined,
    ...promoting(),
  });
  expect(seedingOf(observation).phase).toBe("Serve");
});

const trial = (state, ordinal = 0) => [snapshot(ordinal, { fromVolume: false, state })];

test.each([
  ["backs up a running member first", [], {}, { kind: "BackUpSurvivor", ordinal: 0, purpose: "RestoreRequest" }],
  ["lets the cluster serve meanwhile", trial("Pending"), {}, { kind: "None" }],
  ["stops nothing if that fails", trial("Failed"), {}, { kind: "None" }],
  [
    "tries another member if that one has stopped",
    trial("Pending", 2),
    { pods: [pod(0), pod(1), unreachable(2)] },
    { kind: "BackUpSurvivor", ordinal: 0, purpose: "RestoreRequest" },
  ],
  [
    "then records every volume",
    trial("Whole"),
    { claims: [claim(0), claim(2), claim(3, { isKept: true })] },
    {
      kind: "BeginReplacement",
      volumes: [0, 2, 3].map((ordinal) => ({ ordinal, uid: `c${ordinal}`, verdict: "Unknown" })),
    },
  ],
  [
    "reads only volumes if no member runs",
    [],
    { pods: [], members: undefined },
    { kind: "BeginReplacement", volumes: rows("Unknown", "Unknown", "Unknown") },
  ],
])("a restore that saves the current data %s", (_, snapshots, overrides, step) => {
  expect(plan(observed(3, { ...restoreRequested({ discardsData: false, snapshots }), ...overrides })).step).toEqual(
    step,
  );
});
