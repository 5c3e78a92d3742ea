import { expect, test } from "vitest";
import { act, operationFor, wait } from "#/operator/plan/cluster/make-decision.ts";
import { damagedVoters } from "#/operator/plan/cluster/known-damage.ts";
import { clusterConditions } from "#/operator/plan/cluster/status/cluster-conditions.ts";
import { plan } from "#/operator/plan/plan.ts";
import { explore } from "./explorer.ts";
import { createExploration, runAndReport } from "./runs.ts";
import { TEMPLATES } from "./world.ts";

const RUN = { members: 3, faults: 0, removed: "Tell", damaged: true } as const;

test.each([
  { members: 1, faults: 1 },
  { members: 3, faults: 0 },
])(
  "with $members members and $faults faults, no operation makes damage worse, and it is repaired if it can be",
  (run) => {
    expect(runAndReport({ ...RUN, ...run }).states).toBeGreaterThan(500);
  },
);

test("random walks find no violation with three damaged or failing members and three faults", () => {
  expect(runAndReport({ ...RUN, faults: 3 }, undefined, { count: 100, seed: 1 }).states).toBeGreaterThan(1000);
});

/** Changes the report of each pod's process. */
const withReports = (observation, change) => ({
  ...observation,
  pods: observation.pods.map((pod) => ({ ...pod, process: { ...pod.process, ...change(pod) } })),
});

const withoutDamage = (observation) => ({
  ...withReports(observation, () => ({ damage: [] })),
  recorded: { ...observation.recorded, members: [] },
});

/** Returns a planner that takes the step of a planner without knowledge of damage, if that step is of this kind. */
const ignoringDamageFor = (kind) => (observation) => {
  const blind = plan(withoutDamage(observation));
  return blind.step.kind === kind ? blind : plan(observation);
};

/** Returns a planner that takes every pass for finished with this result, on the members that would need it. */
const assumingPass = (state) => (observation) => {
  const { step } = plan(observation);
  const pod = observation.pods.find(({ name }) => name === step.pod);
  if (step.kind !== "VerifyData" || pod.process.damage.length > 0 !== (state === "Damaged")) return plan(observation);
  const verification = { request: step.request, state };
  return assumingPass(state)(withReports(observation, (each) => each === pod && { verification }));
};

function waitForEachOther(observation) {
  const decision = plan(observation);
  const isStuck = decision.step.kind === "VerifyData" && damagedVoters(observation).length > 1;
  return isStuck ? wait("DataDamaged", "another member has damaged data too", 1) : decision;
}

function replaceAllAtOnce(observation) {
  const isReplacing = observation.claims.some(({ terminating }) => terminating);
  const claim = observation.claims.find(({ ordinal, terminating }) => {
    return !terminating && damagedVoters(observation).some((voter) => voter.ordinal === ordinal);
  });
  if (!isReplacing || !claim) return plan(observation);
  const step = { kind: "DeleteClaim", ordinal: claim.ordinal, uid: claim.uid };
  return act(step, "ReplacingMember", "it is damaged too", operationFor(observation, "Replace", `x-${claim.ordinal}`));
}

function keepDamagedLeader(observation) {
  const decision = plan(observation);
  return decision.reason === "DataDamaged" ? wait("DataDamaged", "the leader stays", 1, decision.operation) : decision;
}

function transferToLowestOrdinal(observation) {
  const { step, ...decision } = plan(observation);
  if (step.kind !== "MoveLeader") return { step, ...decision };
  const { id, ordinal } = observation.members.find((member) => member.id !== step.from.memberId);
  return { ...decision, step: { ...step, to: { memberId: id, ordinal } } };
}

const atRest = ({ slots, replacesDamaged }) => slots.length === 3 && replacesDamaged;
const isRolling = ({ template }) => template === TEMPLATES.next;
const hasSize = (size) => (world) => world.desiredSize === size;

test.each([
  { name: "lets two damaged members wait for each other", bug: waitForEachOther, violation: /gets stuck/ },
  { name: "replaces two damaged members at once", bug: replaceAllAtOnce, violation: /DeleteClaim \d (before|while)/ },
  { name: "skips the intact member's pass", bug: assumingPass("Clean"), violation: /before member \d has verified/ },
  {
    name: "deletes a volume that was repaired by hand",
    bug: assumingPass("Damaged"),
    faults: 1,
    violation: /whose data is not damaged[^]*a user repairs/,
  },
  { name: "keeps a damaged leader", bug: keepDamagedLeader, violation: /gets stuck[^]*the leader stays/ },
  {
    name: "restarts a damaged member",
    bug: ignoringDamageFor("DeletePod"),
    start: isRolling,
    violation: /the damaged member \d is restarted/,
  },
  {
    name: "transfers leadership to a damaged member",
    bug: transferToLowestOrdinal,
    violation: /leadership goes to the damaged member/,
  },
  {
    name: "scales down to a damaged member",
    bug: ignoringDamageFor("RemoveMember"),
    start: hasSize(1),
    violation: /RemoveMember discards the data of member \d, and no intact copy stays/,
  },
  {
    name: "hibernates without an intact quorum",
    bug: ignoringDamageFor("ScaleStatefulSet"),
    start: hasSize(0),
    violation: /hibernates, although its quorum depends on damaged members/,
  },
  {
    name: "adds a member that no voter can fill",
    bug: ignoringDamageFor("AddLearner"),
    start: hasSize(4),
    violation: /no voter can send a snapshot/,
  },
])("detects a planner that $name", ({ bug, violation, start = atRest, faults = 0 }) => {
  const exploration = createExploration({ ...RUN, faults });
  const starts = exploration.starts.filter(start);
  expect(() => explore({ ...exploration, starts, kinds: ["damage"], plan: bug })).toThrow(violation);
});

const CUT_OFF = createExploration({ members: 3, faults: 1, removed: "Tell" }, ["operator cut off"]);

test.each([
  ["a creation or a scale-down", {}],
  ["an in-place restore", { restored: true }],
  ["a recovery", { recovered: true }],
])("an operator that is cut off during %s raises no false alarm, and goes on when the links return", (_, variant) => {
  const exploration = createExploration({ members: 3, faults: 1, removed: "Tell", ...variant });
  expect(explore({ ...exploration, kinds: ["operator cut off"] }).states).toBeGreaterThan(500);
});

/** Returns a status that ignores the kubelets' view of the pods that do not respond. */
function withoutKubelets(observation) {
  const pods = observation.pods.map((pod) => ({ ...pod, ready: pod.ready && pod.process.kind !== "Unreachable" }));
  return clusterConditions({ ...observation, pods }, plan({ ...observation, pods }));
}

function adviseRestore(observation, decision) {
  const message = `${decision.message}; if this lasts, restore a backup in place`;
  return clusterConditions(observation, decision.reason === "MembersUnreachable" ? { ...decision, message } : decision);
}

test.each([
  { name: "takes silence for a lost quorum", bug: withoutKubelets, violation: /reports a lost quorum[^]*cut off/ },
  { name: "advises a restore to an operator's outage", bug: adviseRestore, violation: /advises replacing[^]*cut off/ },
  {
    name: "forgets the damage of a silent member",
    bug: (observation, decision) =>
      clusterConditions({ ...observation, recorded: { ...observation.recorded, members: [] } }, decision),
    exploration: { ...CUT_OFF, starts: createExploration(RUN).starts.filter(atRest) },
    violation: /Ready omits the damage/,
  },
])("detects a status that $name", ({ bug, violation, exploration = CUT_OFF }) => {
  expect(() => explore({ ...exploration, conditions: bug })).toThrow(violation);
});
