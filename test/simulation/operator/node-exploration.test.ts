import { expect, test } from "vitest";
import { act, operationFor, wait } from "#/operator/plan/cluster/make-decision.ts";
import { claimAt, podAt } from "#/operator/plan/cluster/member-pod.ts";
import { autoReplace } from "#/operator/plan/cluster/membership/auto-replace.ts";
import { plan } from "#/operator/plan/plan.ts";
import { timestamp } from "#/operator/types/condition.ts";
import { explore } from "./explorer.ts";
import { withDeletedNodes } from "./node-model.ts";
import { createExploration, runAndReport } from "./runs.ts";
import { LONG_AGO_MS } from "./world.ts";

const RUN = { members: 3, faults: 1, removed: "Tell", nodes: true } as const;

test.each([
  { name: "any operation", run: RUN },
  { name: "a recovery", run: { ...RUN, faults: 0, recovered: true } },
])("whenever a node dies or is cordoned during $name, the cluster can finish or go back", ({ run }) => {
  expect(runAndReport(run).states).toBeGreaterThan(1000);
});

const withoutNode = (object) => ({ ...object, node: undefined });

function waitForEveryPod(observation) {
  const decision = plan(observation);
  const shouldWait = decision.step.kind === "AbandonReplacement" && observation.pods.length > 0;
  return shouldWait ? wait("RestoreFailed", "waiting for the last pod to stop", 1, decision.operation) : decision;
}

test.each([
  {
    name: "begins a restore beside a dead node",
    bug: (observation) =>
      plan({ ...observation, pods: observation.pods.map((pod) => (pod.ready ? pod : withoutNode(pod))) }),
    violation: /a restore begins, although pod \d is on a dead node/,
  },
  {
    name: "waits for a pod on a dead node before it rolls back",
    bug: waitForEveryPod,
    violation: /dead nodes stay dead.*gets stuck[^]*waiting for the last pod/,
  },
  {
    name: "ignores the nodes of volumes",
    bug: (observation) => plan({ ...observation, claims: observation.claims.map(withoutNode) }),
    violation: /cordoned node|first volume's node/,
  },
])("detects a planner that $name", ({ bug, violation }) => {
  const exploration = createExploration(RUN);
  const starts = exploration.starts.filter(({ restore }) => restore);
  expect(() => explore({ ...exploration, starts, plan: bug })).toThrow(violation);
});

function renewBesideDeadNode(observation) {
  const decision = plan(observation);
  const next = observation.members?.find(({ ordinal }) => {
    const process = podAt(observation, ordinal)?.process;
    return claimAt(observation, ordinal)?.renewalCause && process?.kind === "Running" && !process.isLeader;
  });
  if (decision.reason !== "RenewalBlocked" || observation.members?.length !== 3 || !next) return decision;
  const step = { kind: "RemoveMember", memberId: next.id, ordinal: next.ordinal } as const;
  return act(step, "RenewingVolume", "renewing the next volume", operationFor(observation, "Renew", next.name));
}

function keepClaimTemplate({ statefulSet, ...observation }) {
  return plan({ ...observation, statefulSet: statefulSet && { ...statefulSet, hasOutdatedClaimTemplate: false } });
}

test.each([
  { name: "goes on beside a dead node", bug: renewBesideDeadNode, violation: /while member \d is down/ },
  { name: "keeps the old claim template", bug: keepClaimTemplate, violation: /before the StatefulSet has the new/ },
])("detects a renewal that $name", ({ bug, violation }) => {
  const exploration = createExploration(RUN);
  const starts = exploration.starts.filter(({ storage }) => storage > 0);
  expect(() => explore({ ...exploration, starts, plan: bug })).toThrow(violation);
});

const AUTO_REPLACE = { ...RUN, autoReplace: true } as const;

/** Explores each operation of three members after the loss of the leader's Node, and after that of a follower's. */
function afterOneDeletion() {
  const exploration = createExploration(AUTO_REPLACE);
  const worlds = exploration.starts.filter(({ nodeView }) => nodeView === "Exact");
  return { ...exploration, starts: worlds.flatMap((world) => [0, 1].map((lost) => withDeletedNodes(world, [lost]))) };
}

/** Explores five members at rest that have lost two Nodes. Three members would have no quorum left. */
function afterTwoDeletions() {
  const exploration = createExploration({ ...AUTO_REPLACE, members: 5 });
  return { ...exploration, starts: [withDeletedNodes(exploration.starts[0], [0, 3])] };
}

test("whenever a Node is deleted during an operation, autoReplace replaces only that Node's member", () => {
  expect(runAndReport(AUTO_REPLACE).states).toBeGreaterThan(1000);
});

test.each([
  { name: "one member of three", create: afterOneDeletion },
  { name: "two members of five", create: afterTwoDeletions },
])(
  "whenever another node fails while autoReplace replaces $name, the cluster heals if it has a quorum",
  ({ create }) => {
    expect(explore(create()).states).toBeGreaterThan(1000);
  },
);

/** Returns a planner that takes the node of each matching claim for one that was deleted long ago. */
const assumingGone = (matches) => (observation) => {
  const node = { name: "n", state: "Gone" };
  const goneNode = { name: "n", since: timestamp(LONG_AGO_MS) };
  const claims = observation.claims.map((claim) => (matches(claim.node) ? { ...claim, node } : claim));
  const rows = claims.filter((claim) => claim.node === node).map(({ ordinal }) => ({ name: `x-${ordinal}`, goneNode }));
  const members = [...rows, ...(observation.recorded.members ?? [])];
  return plan({ ...observation, claims, recorded: { ...observation.recorded, members } });
};

function overlookUnreadyMembers(observation) {
  const members = observation.members?.filter(({ ordinal }) => podAt(observation, ordinal)?.ready);
  return (members && autoReplace({ ...observation, members })) ?? plan(observation);
}

function replaceWithoutQuorum(observation) {
  const claim = observation.claims.find(({ node }) => node?.state === "Gone");
  if (!claim || observation.members) return plan(observation);
  const step = { kind: "DeleteClaim", ordinal: claim.ordinal, uid: claim.uid } as const;
  return act(step, "ReplacingMember", "the node is gone", operationFor(observation, "Replace", `x-${claim.ordinal}`));
}

function keepPendingPod(observation) {
  const decision = plan(observation);
  const isRecreation = decision.step.kind === "DeletePod" && decision.reason === "ReplacingMember";
  return isRecreation ? wait("ReplacingMember", "waiting for a new claim", 1, decision.operation) : decision;
}

test.each([
  {
    name: "takes an unreachable node for a deleted one",
    bug: assumingGone((node) => node?.state === "Unreachable"),
    violation: /DeleteClaim \d, whose Node exists[^]*node down/,
  },
  {
    name: "takes a cordoned node for a deleted one",
    bug: assumingGone((node) => node?.isCordoned),
    violation: /DeleteClaim \d, whose Node exists[^]*cordon/,
  },
  {
    name: "takes an unknown node for a deleted one",
    bug: assumingGone((node) => node === undefined),
    violation: /DeleteClaim \d, whose Node (exists|the operator cannot read)/,
  },
  {
    name: "does not wait for nodeGoneFor",
    bug: assumingGone((node) => node?.state === "Gone"),
    violation: /DeleteClaim \d before nodeGoneFor has passed/,
  },
  {
    name: "replaces two members at once",
    bug: overlookUnreadyMembers,
    create: afterTwoDeletions,
    violation: /DeleteClaim \d while member \d is being replaced/,
  },
  {
    name: "deletes a stranded claim without a quorum",
    bug: replaceWithoutQuorum,
    violation: /DeleteClaim while the quorum is lost/,
  },
  { name: "leaves the pending pod without a claim", bug: keepPendingPod, violation: /gets stuck[^]*a new claim/ },
])("detects an autoReplace that $name", ({ bug, violation, create = () => createExploration(AUTO_REPLACE) }) => {
  expect(() => explore({ ...create(), plan: bug })).toThrow(violation);
});
