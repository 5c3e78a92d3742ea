import { expect, test } from "vitest";
import type { DeletionBackup, Observation } from "#/operator/plan/cluster/observation.ts";
import { plan } from "#/operator/plan/plan.ts";
import { claim, NOW_MS, observed, pod, replacing } from "#/test/unit/operator/plan/observed.ts";

const MINUTE_MS = 60_000;

function backup(
  ordinal: number,
  state: DeletionBackup["state"],
  raftTerm = 2,
  raftIndex = 10,
  ageMinutes = 0,
): DeletionBackup {
  const createdMs = NOW_MS - ageMinutes * MINUTE_MS;
  return { name: `v${ordinal}`, ordinal, state, raftTerm, raftIndex, createdMs, terminating: false, message: state };
}

interface Case {
  readonly voters?: number;
  readonly learners?: number;
  readonly claims?: number;
  readonly final?: DeletionBackup;
  readonly minutes?: number;
  readonly overrides?: Partial<Observation>;
}

/**
 * Returns the next step for a deleted cluster whose pods have stopped. Before the final backup, the operator backs up a
 * majority of the volumes to compare their logs. It then takes the final backup from the volume with the newest log.
 */
function nextStep(volumeBackups: readonly DeletionBackup[], testCase: Case): string {
  const { voters = 3, learners = 0, claims = voters + learners, final, minutes = 1, overrides } = testCase;
  const startedMs = NOW_MS - minutes * MINUTE_MS;
  const deletion = {
    policy: "SnapshotThenDelete",
    startedMs,
    volumeBackups,
    ...(final && { finalBackup: final }),
  } as const;
  const { step, reason } = plan({
    ...observed(voters, { cluster: { deletion }, statefulSet: undefined, pods: [], members: undefined }),
    recorded: { clusterId: "c1", voters, learners },
    claims: Array.from({ length: claims }, (_, ordinal) => claim(ordinal)),
    ...overrides,
  });
  if (step.kind === "FinalBackup") return `${step.purpose} ${step.ordinal}`;
  return reason === "FinalBackupFailed" ? "keep the claims" : step.kind;
}

const COMPLETE_BACKUPS = [backup(0, "Whole"), backup(1, "Whole")];
const TERMINATING_PODS = { pods: [pod(0, { terminating: true }), pod(1, { terminating: true })] };

test.each<[string, readonly DeletionBackup[], Case, string]>([
  ["a single volume needs no comparison", [], { voters: 1 }, "Final 0"],
  ["comparing one volume of three is not enough", [backup(0, "Whole")], {}, "Compare 1"],
  ["selects the volume with the longer log", [backup(0, "Whole", 2, 10), backup(1, "Whole", 2, 11)], {}, "Final 1"],
  ["prefers a later term to a longer log", [backup(0, "Whole", 2, 99), backup(1, "Whole", 3, 11)], {}, "Final 1"],
  ["comparing two volumes of five is not enough", COMPLETE_BACKUPS, { voters: 5 }, "Compare 2"],
  ["an unreadable volume is skipped", [backup(0, "Unreadable"), backup(1, "Whole")], {}, "Compare 2"],
  [
    "keeps the claims if only a minority of the volumes is readable",
    [backup(0, "Unreadable"), backup(1, "Whole"), backup(2, "Empty")],
    {},
    "keep the claims",
  ],
  ["keeps the claims if only one of three remains", [backup(0, "Whole")], { claims: 1 }, "keep the claims"],
  [
    "compares one more volume if one of them may be a learner's",
    COMPLETE_BACKUPS,
    { learners: 1, claims: 3 },
    "Compare 2",
  ],
  [
    "ignores the empty volumes of members that never joined",
    [backup(0, "Whole"), backup(1, "Empty")],
    { voters: 1, claims: 2 },
    "Final 0",
  ],
  ["keeps the claims if a backup fails", [backup(0, "Failed")], {}, "keep the claims"],
  ["a volume whose pod still runs is skipped", [], { overrides: TERMINATING_PODS }, "Compare 2"],
  ["waits for pods that have not stopped", [backup(2, "Whole")], { overrides: TERMINATING_PODS }, "Wait"],
  [
    "keeps the claims if the pods have not stopped after ten minutes",
    [backup(2, "Whole")],
    { overrides: TERMINATING_PODS, minutes: 10 },
    "keep the claims",
  ],
  ["waits for a backup that has no Job yet", [backup(0, "Blocked", 0, 0, 9)], {}, "Wait"],
  [
    "keeps the claims if a backup has no Job after ten minutes",
    [backup(0, "Blocked", 0, 0, 10)],
    {},
    "keep the claims",
  ],
  ["waits for a slow final backup", COMPLETE_BACKUPS, { final: backup(0, "Pending", 0, 0, 600) }, "Wait"],
  [
    "keeps the claims if the final backup exceeds its Job's deadline",
    COMPLETE_BACKUPS,
    { final: backup(0, "Pending", 0, 0, 7 * 1440) },
    "keep the claims",
  ],
  [
    "keeps the claims if the final backup lacks part of the log",
    [],
    { final: backup(0, "Unreadable") },
    "keep the claims",
  ],
  [
    "deletes the comparison backups after the final backup",
    COMPLETE_BACKUPS,
    { final: backup(0, "Whole") },
    "DeleteBackup",
  ],
  ["deletes the claims last", [], { final: backup(0, "Whole") }, "DeleteClaim"],
  ["keeps the claims of a cluster that never ran", [], { overrides: { recorded: {} } }, "keep the claims"],
  [
    "keeps the claims while a restore is in progress",
    [],
    { overrides: replacing({ isAbandoned: false }) },
    "keep the claims",
  ],
])("%s", (_name, backups, testCase, expected) => {
  expect(nextStep(backups, testCase)).toBe(expected);
});

const NAMESPACE_ENDS = "unable to create new content in namespace n because it is being terminated";
const refused = (key, message, retryAtMs = NOW_MS) => ({ overrides: { refusals: [{ key, message, retryAtMs }] } });
const withFirstClaim = (fields) => ({ overrides: { claims: [claim(0, fields), claim(1), claim(2)] } });

test.each([
  ["waits for one comparison before it begins the next", [backup(0, "Pending")], {}, "Wait"],
  ["waits for a final backup that has no Job yet", [], { final: backup(0, "Blocked") }, "Wait"],
  ["does not read another cluster's volume", [], withFirstClaim({ isOwned: false }), "Compare 1"],
  ["does not read a volume that is being deleted", [], withFirstClaim({ terminating: true }), "Compare 1"],
  ["does not take the last volume of three for a complete copy", [], { claims: 1 }, "Compare 0"],
  ["compares the volumes of a single voter and its learner", [], { voters: 1, learners: 1 }, "Compare 0"],
  [
    "does not wait for a Job in a namespace that is being deleted",
    [{ ...backup(0, "Blocked"), message: NAMESPACE_ENDS }],
    {},
    "keep the claims",
  ],
  ["asks again for a backup that was refused", [], refused("FinalBackup", "over quota"), "Compare 0"],
  [
    "keeps the claims if a backup is still refused after ten minutes",
    [],
    { ...refused("FinalBackup", "over quota"), minutes: 10 },
    "keep the claims",
  ],
  [
    "keeps the claims at once if a backup is refused because the namespace is being deleted",
    [],
    refused("FinalBackup", NAMESPACE_ENDS),
    "keep the claims",
  ],
  [
    "leaves a comparison backup behind if its deletion was just refused",
    COMPLETE_BACKUPS,
    { ...refused("DeleteBackup", "forbidden", NOW_MS + 1), final: backup(0, "Whole") },
    "DeleteClaim",
  ],
  [
    "does not fail a complete final backup because a comparison backup cannot be deleted",
    COMPLETE_BACKUPS,
    { ...refused("DeleteBackup", "forbidden"), final: backup(0, "Whole"), minutes: 10 },
    "DeleteBackup",
  ],
])("a deletion %s", (_name, backups, testCase, expected) => {
  expect(nextStep(backups, testCase)).toBe(expected);
});
