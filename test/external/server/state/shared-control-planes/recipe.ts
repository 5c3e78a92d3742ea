import { readFileSync } from "node:fs";
import { join } from "node:path";
import { parse } from "yaml";
import { must } from "#/server/lib/base/assert.ts";
import { quantityValue } from "#/server/lib/base/quantity.ts";
import { parseDuration } from "#/server/process/config/values/duration.ts";
import { repositoryRoot } from "#/tools/repository-root.ts";

const PAGE = "docs/server/kube-apiserver.md";
/** The byte quotas, the cluster's quota and the retention are divided by this. The rates stay, so all proportions do too. */
const SCALE = 30;

/** Reads the settings from the manual's page, and scales them down. */
export function readRecipe() {
  const page = readFileSync(join(repositoryRoot, PAGE), "utf8");
  const step = (number: number): string =>
    must(
      new RegExp(`^## ${String(number)}\\. .*?^\`\`\`\\w+\\n(.*?)\\n\`\`\``, "ms").exec(page)?.[1],
      `${PAGE} has that step`,
    );
  const policy = parse(step(1));
  for (const entry of policy.limits)
    if (entry.bytes) entry.bytes = Math.round(must(quantityValue(entry.bytes)) / SCALE);
  const flags = new Map(
    step(2)
      .split("\n")
      .map((line) => line.split("=") as [string, string]),
  );
  const retentionMs = parseDuration(must(flags.get("--auto-compaction-retention"))).value / SCALE;
  flags.set("--auto-compaction-retention", `${String(retentionMs)}ms`);
  flags.set("--quota-backend-bytes", String(Math.round(Number(flags.get("--quota-backend-bytes")) / SCALE)));
  const kindLimits = policy.limits.find(({ eachUnder }) => eachUnder === "/tenants/a/");
  return {
    policy,
    retentionMs,
    kindQuotaBytes: kindLimits.bytes as number,
    kindWriteBytesPerSecond: must(quantityValue(kindLimits.writeBytesPerSecond)),
    /** The flags name the files `policy.yaml` and `audit.log`, which lie in `folder`. */
    memberFlags: (folder: string): readonly string[] =>
      Array.from(flags, ([name, value]) => `${name}=${name.endsWith("-file") ? join(folder, value) : value}`),
    userScript: step(3),
    apiServerFlags: (tenant: string): readonly string[] =>
      step(4).replace("/tenants/a", `/tenants/${tenant}`).split("\n"),
  };
}

export type Recipe = ReturnType<typeof readRecipe>;
