import { expect, test } from "vitest";
import { clusterProgress, WAITING_FOR_OPERATOR } from "#/operator/plugin/follow.ts";
import { ProgressPrinter } from "#/operator/plugin/progress-printer.ts";
import { restoreProgress } from "#/operator/plugin/restore-progress.ts";
import { etcdCluster, etcdRestore } from "#/test/support/operator/operator-objects.ts";

/** Returns the lines for a series of states, each of which lasts for its number of seconds. */
function printed(...states) {
  const lines = [];
  const printer = new ProgressPrinter((line) => lines.push(line));
  const polls = states.flatMap(([seconds, progress]) => Array.from({ length: seconds }, () => progress));
  for (const [second, { stage, message }] of polls.entries()) printer.update(stage, message, second * 1000);
  return lines;
}

function restoring(phase, message, { reason = phase, progress, cluster } = {}) {
  const status = { phase, message, progress, conditions: [{ type: "Complete", status: "False", reason, message }] };
  const target = cluster && { ...etcdCluster(), status: cluster };
  return restoreProgress({ ...etcdRestore({ clusterName: "x" }), status }, target);
}

const FETCHING = "Fetching: creating x, and writing the snapshot to a volume";

test("a restore prints one line for each phase, and no error that passes", () => {
  expect(
    printed(
      [1, WAITING_FOR_OPERATOR],
      [1, restoring("Validating", "searching", { reason: "SearchingBackup" })],
      [1, restoring("Validating", "creating")],
      [2, restoring("Fetching", "no node yet", { reason: "Unschedulable" })],
      [3, restoring("Fetching", "the Job is restoring")],
      [2, restoring("Seeding", "x-0 does not respond")],
      [2, restoring("Joining", "etcdserver: unhealthy cluster")],
      [2, restoring("Joining", "x-2 is not ready")],
    ),
  ).toEqual([
    "[1s] Validating: checking the backup",
    `[3s] ${FETCHING}`,
    "[8s] Seeding: starting the first member",
    "[10s] Joining: adding the other members",
  ]);
});

const at = (gibibytes) => ({
  progress: { step: "Downloading", doneBytes: gibibytes * 2 ** 30, totalBytes: 2 ** 32 },
});

test("a long phase shows its figures, and the operator's message once they stall", () => {
  expect(printed([31, restoring("Fetching", "all", at(1))], [120, restoring("Fetching", "all", at(2))])).toEqual([
    `[0s] ${FETCHING}`,
    `[30s] ${FETCHING}; downloading: 1 GiB of 4 GiB (25%)`,
    ...[60, 90, 120].map((second) => `[${second}s] ${FETCHING}; downloading: 2 GiB of 4 GiB (50%)`),
    "[150s] Fetching: all",
  ]);
});

test.each([
  ["the Job", restoring("Fetching", "no node fits", { reason: "Unschedulable" })],
  [
    "a member",
    restoring("Joining", "", {
      cluster: { members: [{ name: "x-1", reason: "PodPending", message: "no node fits" }] },
    }),
  ],
])("an obstacle of %s is printed after ten seconds", (_, progress) => {
  expect(printed([41, progress]).slice(1)).toEqual(["[10s] no node fits", "[40s] no node fits"]);
});

test("an operator that does not respond is mentioned after ten seconds", () => {
  expect(printed([11, WAITING_FOR_OPERATOR])).toEqual([`[10s] ${WAITING_FOR_OPERATOR.message}`]);
});

const restarting = (target, message) => {
  const cluster = etcdCluster();
  const conditions = [{ type: "Ready", status: "False", reason: "RolloutInProgress", message }];
  const status = {
    observedGeneration: cluster.metadata.generation,
    conditions,
    operation: { type: "Rollout", target },
  };
  return [2, clusterProgress({ ...cluster, status }, [], undefined)];
};

test("a restart prints one line for each member", () => {
  const states = ["x-1", "x-0"].flatMap((name) =>
    ["is being deleted", "does not respond"].map((text) => restarting(name, text)),
  );
  expect(printed(...states)).toEqual(["[0s] restarting x-1", "[4s] restarting x-0"]);
});
