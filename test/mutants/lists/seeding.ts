import type { Mutant } from "../mutant.ts";

const SEEDING = "operator/plan/cluster/seeding";
const EXPLORATION = "test/simulation/operator/controllers/disasters/exploration-of-replacements.test.ts";

/** Bugs through which a restore or a recovery loses the replaced data, or continues from older data. */
export const SEEDING_MUTANTS: readonly Mutant[] = [
  {
    name: "seeding-restore-unsaved-volumes",
    rule: "A restore backs up the volumes that it replaces.",
    file: `${SEEDING}/begin-restore.ts`,
    find: 'discardsData ? "Released"',
    replace: 'true ? "Released"',
    tests: EXPLORATION,
  },
  {
    name: "seeding-restore-stops-first",
    rule: "A restore stops no pod before its store has taken a backup.",
    file: `${SEEDING}/begin-restore.ts`,
    find: "discardsData || snapshots.some(({ state }) => isStored(state))",
    replace: "true",
    tests: EXPLORATION,
  },
  {
    name: "seeding-recovery-unread-volumes",
    rule: "A recovery reads the volumes that its backups do not cover.",
    file: `${SEEDING}/begin-recovery.ts`,
    find: ': { verdict: "Unknown" }',
    replace: ': { verdict: "Released" }',
    tests: EXPLORATION,
  },
  {
    name: "seeding-recovery-older-data",
    rule: "A recovery continues from the newest data.",
    file: `${SEEDING}/preserve-volumes.ts`,
    find: "return choose(newest)",
    replace: "return choose(own)",
    tests: EXPLORATION,
  },
  {
    name: "seeding-recovery-named-older",
    rule: "A recovery from an older member waits for a person.",
    file: `${SEEDING}/preserve-volumes.ts`,
    find: "!isGivenUp(recovery, name)",
    replace: "false",
    tests: EXPLORATION,
  },
  {
    name: "seeding-recovery-store-fails",
    rule: "A recovery passes over no intact volume because its store fails.",
    file: `${SEEDING}/preserve-volumes.ts`,
    find: "isGivenUp(observation.recovery, pod)",
    replace: "true",
    tests: EXPLORATION,
  },
  {
    name: "seeding-recovery-longer-log",
    rule: "A later term wins over a longer log.",
    file: "operator/types/backup/snapshot-position.ts",
    find: "a.raftTerm - b.raftTerm || ",
    replace: "",
    tests: EXPLORATION,
  },
  {
    name: "seeding-partly-saved-goes",
    rule: "No volume with a partial snapshot is deleted or overwritten.",
    file: "operator/types/cluster/volume-verdict.ts",
    find: "SavedPartly: false",
    replace: "SavedPartly: true",
    tests: EXPLORATION,
  },
  {
    name: "seeding-retire-unsaved",
    rule: "A former volume without a snapshot is kept.",
    file: `${SEEDING}/replaced-volumes.ts`,
    find: 'Empty: "Empty",',
    replace: 'Empty: "Empty", Unreadable: "SavedWhole", Failed: "SavedWhole",',
    tests: EXPLORATION,
  },
  {
    name: "seeding-partial-is-whole",
    rule: "A snapshot whose last writes may be missing or wrong releases no volume.",
    file: "operator/types/backup/snapshot-verdict.ts",
    find: "status.logTrouble === undefined && ",
    replace: "",
    tests: EXPLORATION,
  },
  {
    name: "seeding-retire-drops-newest",
    rule: "A restore deletes only the snapshots that another one contains.",
    file: `${SEEDING}/retire-volumes.ts`,
    find: ".slice(0, index)",
    replace: ".slice(0, index + 1)",
    tests: EXPLORATION,
  },
];
