import { markdownTable } from "#/test/bench/shared/table.ts";
import type { MildCase } from "./cases.ts";
import type { Finding } from "./judge.ts";

/** The findings of one case on one server. */
export interface CaseResult {
  readonly name: string;
  readonly server: string;
  readonly findings: readonly Finding[];
}

/** Renders a row for each case and a column for each server. A run that ended with an exception has no result. */
export function resultTable(
  results: readonly CaseResult[],
  {
    cases,
    contenders,
  }: { readonly cases: readonly Pick<MildCase, "name">[]; readonly contenders: readonly { readonly label: string }[] },
): string {
  const servers = contenders.map(({ label }) => label);
  const rows = cases.map(({ name }) => [
    `\`${name}\``,
    ...servers.map((server) => cell(results.find((result) => result.name === name && result.server === server))),
  ]);
  return markdownTable(["Case", ...servers], rows);
}

function cell(result: CaseResult | undefined): string {
  if (result === undefined) return "**did not finish**";
  const violated = (isRequired: boolean): string =>
    result.findings
      .filter((finding) => finding.isRequired === isRequired && finding.violations.length > 0)
      .map(({ assertion }) => assertion)
      .join(", ");
  const [failed, excused] = [violated(true), violated(false)];
  return `${failed === "" ? "passed" : `**failed:** ${failed}`}${excused === "" ? "" : ` (not required and not met: ${excused})`}`;
}
