import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { backupReadiness } from "#/operator/plan/backup/backup-readiness.ts";
import { STALLED_REASONS, DEGRADED_REASONS } from "#/operator/plan/cluster/status/cluster-conditions.ts";
import { clusterStatus } from "#/operator/plan/cluster/status/cluster-status.ts";
import { wait } from "#/operator/plan/cluster/make-decision.ts";
import { CONDITIONS, findCondition } from "#/operator/types/condition.ts";
import { RUNBOOKS } from "#/operator/types/cluster/runbook.ts";
import { repositoryRoot } from "#/tools/repository-root.ts";
import { etcdCluster } from "#/test/support/operator/operator-objects.ts";
import { RUNBOOK_COMMANDS, RUNBOOK_PAGES } from "#/test/support/docs/runbook-pages.ts";
import { observed } from "../plan/observed.ts";

test.each([...new Set([...STALLED_REASONS, ...DEGRADED_REASONS])])(
  "the message of %s ends with its runbook link, and is truncated to the length limit",
  (reason) => {
    const backups = backupReadiness({ clusterUid: "u", backups: [], schedules: [], lastBackup: undefined });
    const decision = wait(reason, "word ".repeat(1000), 1000);
    const { conditions } = clusterStatus(observed(3), decision, etcdCluster(), { shouldRefreshStats: true, backups });
    const { message = "" } = findCondition(conditions, "Ready") ?? {};
    const [, page, anchor] = /; see docs\/runbooks\/(.*)#(.*)$/.exec(message) ?? [];
    expect(RUNBOOK_PAGES.get(page)).toContain(`\n## ${reason}\n`);
    expect(anchor).toBe(reason.toLowerCase());
    expect(message.length).toBeLessThanOrEqual(CONDITIONS.items.properties.message.maxLength);
  },
);

test("the reasons are the runbooks' sections, and each has its commands and a link in the index", () => {
  const sections = [...RUNBOOK_PAGES].flatMap(([page, text]) =>
    Array.from(text.matchAll(/^## (\w+)$/gm), ([, reason]) => [reason, `${page}#${reason.toLowerCase()}`]),
  );
  expect(new Set(sections)).toEqual(new Set(Object.entries(RUNBOOKS)));
  for (const [reason, link] of sections) {
    expect(RUNBOOK_COMMANDS.has(link), link).toBe(true);
    expect(RUNBOOK_PAGES.get("README.md")).toContain(`[${reason}](${link})`);
  }
});

test("the end-to-end scenarios reference every remedy in the runbooks, and no others", () => {
  const folder = join(repositoryRoot, "test/e2e/scenarios");
  const sources = readdirSync(folder).map((file) => readFileSync(join(folder, file), "utf8"));
  const remedies = [...RUNBOOK_COMMANDS.keys()].filter((link) => !Object.values(RUNBOOKS).includes(link));
  expect(new Set(sources.join("").match(/(?<=")[a-z-]+\.md#[a-z-]+/g))).toEqual(new Set(remedies));
});
