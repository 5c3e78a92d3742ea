import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { backupReadiness } from "../../../../operator/plan/backup/backup-readiness.ts";
import { STALLED_REASONS, DEGRADED_REASONS } from "../../../../operator/plan/cluster/status/cluster-conditions.ts";
import { clusterStatus } from "../../../../operator/plan/cluster/status/cluster-status.ts";
import { wait } from "../../../../operator/plan/cluster/make-decision.ts";
import { CONDITIONS, findCondition } from "../../../../operator/types/condition.ts";
import { RUNBOOKS } from "../../../../operator/types/cluster/runbook.ts";
import { repositoryRoot } from "../../../../tools/repository-root.ts";
import { etcdCluster } from "../../../support/operator/operator-objects.ts";
import { RUNBOOK_COMMANDS, RUNBOOK_PAGES } from "../../../support/docs/runbook-pages.ts";
import { observed } from "../plan/observed.ts";

test.each([...new Set([...STALLED_REASONS, ...DEGRADED_REASONS])])(
  "the message of %s ends with its runbook link, and is truncated to the length limit",
  (reason) => {
    const backups = backupReadiness({ clusterUid: "u", backups: [], schedules: [], lastBackup: undefined });
    const decision = wait(reason, "word ".repeat(1000), 1000);
    const { conditions } = clusterStatus(observed(3), decision, etcdCluster(), { shouldRefreshStats: true, backups });
    const { message = "" } = findCondition(conditions, "Ready") ?? {};
    expect(RUNBOOK_PAGES.get(message.split("; see docs/runbooks/")[1] ?? "")).toContain(`# ${reason}: `);
    expect(message.length).toBeLessThanOrEqual(CONDITIONS.items.properties.message.maxLength);
  },
);

test("every runbook page covers one condition reason and is listed in the index", () => {
  expect(new Set(RUNBOOK_PAGES.keys())).toEqual(new Set(["README.md", ...Object.values(RUNBOOKS)]));
  for (const [reason, page] of Object.entries(RUNBOOKS)) {
    expect(RUNBOOK_PAGES.get(page)).toContain(`# ${reason}: `);
    expect(RUNBOOK_PAGES.get("README.md")).toContain(`[${reason}](${page})`);
  }
});

test("the end-to-end scenarios reference every remedy in the runbooks, and no others", () => {
  const folder = join(repositoryRoot, "test/e2e/scenarios");
  const sources = readdirSync(folder).map((file) => readFileSync(join(folder, file), "utf8"));
  const remedies = [...RUNBOOK_COMMANDS.keys()].filter((link) => !link.endsWith("#look"));
  expect(new Set(sources.join("").match(/(?<=")[a-z-]+\.md#[a-z-]+/g))).toEqual(new Set(remedies));
});
