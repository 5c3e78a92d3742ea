import { expect, test } from "vitest";
import { backupReadiness } from "#/operator/plan/backup/backup-readiness.ts";
import { clusterStatus } from "#/operator/plan/cluster/status/cluster-status.ts";
import { plan } from "#/operator/plan/plan.ts";
import { etcdCluster } from "#/test/support/operator/operator-objects.ts";
import { observed, pod, running, unreachable } from "../observed.ts";

test.each([
  ["are summed over the members", "Optional", [1, 0, 2], 0, 3],
  ["are not updated in the status on every change of the count", "Optional", [1, 0, 2], 5, 5],
  ["are unknown while a member is unreachable", "Optional", [0, undefined, 0], 0, undefined],
  ["are not counted without TLS", "Disabled", [0, 0, 0], 0, undefined],
] as const)("plaintext connections %s", (_, mode, counts, previousCount, expected) => {
  const pods = counts.map((plainConnections, ordinal) =>
    plainConnections === undefined
      ? unreachable(ordinal)
      : pod(ordinal, { process: running(ordinal, { plainConnections }) }),
  );
  const observation = observed(3, { pods, cluster: { tls: { mode } } });
  const cluster = { ...etcdCluster(), status: { tls: { mode, plainConnections: previousCount } } };
  const backups = backupReadiness({ clusterUid: "", backups: [], schedules: [], lastBackup: undefined });
  expect(
    clusterStatus(observation, plan(observation), cluster, { shouldRefreshStats: false, backups }).tls
      ?.plainConnections,
  ).toBe(expected);
});
