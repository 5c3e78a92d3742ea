import type { Verdicts } from "#/test/support/harness/verdicts.ts";
import { ETCD, KVORUM, type Contender } from "./contender.ts";
import { withWholeTimeOfEtcd } from "./cpu-usage.ts";
import { disturbanceReasons } from "./disturbance.ts";
import { summarizeFigure, type Sample, type Summary } from "./summary.ts";
import { formatNumber, markdownTable, meetsTarget, ratioCell, type TableLayout, type Target } from "./table.ts";

/** The bounds for Kvorum ÷ an earlier commit: a figure may be a third worse. */
const REGRESSION_LIMITS = {
  rate: { bound: "at least", ratio: 2 / 3 },
  cost: { bound: "at most", ratio: 4 / 3 },
} as const satisfies Record<string, Target>;

type Server = Pick<Contender, "label" | "isReference">;
type TableVerdicts = Pick<Verdicts, "check" | "checkFigure">;

/** The column `server` ÷ `baseline`. */
interface RatioColumn {
  readonly server: string;
  readonly baseline: string;
  readonly judges: "targets" | "regressions" | "nothing";
}

/** One figure of one step. */
interface Row {
  readonly name: string;
  readonly samples: readonly Sample[];
  readonly figure: string;
  readonly target: Target | undefined;
  readonly kind: keyof typeof REGRESSION_LIMITS | undefined;
}

/**
 * Renders one row for each figure of each step. It checks the targets against the first server, and checks Kvorum for
 * regressions against each earlier commit.
 */
export function comparisonTable(
  allSamples: readonly Sample[],
  servers: readonly Server[],
  layout: TableLayout,
  verdicts: TableVerdicts,
): string {
  const labels = servers.map(({ label }) => label);
  const columns = ratioColumns(servers);
  const steps = Map.groupBy(allSamples.map(withWholeTimeOfEtcd), ({ step }) => step);
  const rows = [...steps].flatMap(([step, samples]) =>
    Object.entries(layout.labels)
      .filter(([figure]) => samples[0]?.figures[figure] !== undefined)
      .map(([figure, label], index) => {
        const target = layout.target(step, figure);
        const row = { name: `${step}, ${label}`, samples, figure, target, kind: layout.stableFigures?.[figure] };
        const firstCells = [index === 0 ? stepCell(step, samples) : "", label];
        if (layout.failureCounts?.includes(figure) === true)
          return [...firstCells, ...failureCells(row, labels, columns, verdicts)];
        const limit = layout.limits?.[figure];
        const valueCell = (server: string): string => {
          const { value } = summarizeFigure(samples, figure, server, server);
          return ratioCell(verdicts, row.name, value, server === KVORUM ? limit : undefined, formatNumber(value));
        };
        const limitText = limit ? `${KVORUM}: ${limit.bound} ${formatNumber(limit.ratio)}` : "";
        return [
          ...firstCells,
          ...labels.map(valueCell),
          ...columns.map((column) => judgedCell(row, column, verdicts)),
          target ? `${target.bound} ${target.ratio.toFixed(1)}` : limitText,
        ];
      }),
  );
  return markdownTable([layout.heading, "Figure", ...labels, ...columns.map(heading), "Target"], rows);
}

function ratioColumns([first, ...others]: readonly Server[]): readonly RatioColumn[] {
  const baseline = first?.label ?? "";
  return others.flatMap(({ label, isReference }): RatioColumn[] =>
    isReference === true
      ? [
          { server: label, baseline, judges: "nothing" },
          { server: KVORUM, baseline: label, judges: "regressions" },
        ]
      : [{ server: label, baseline, judges: "targets" }],
  );
}

function heading({ server, baseline }: RatioColumn): string {
  return `${server} ÷ ${baseline}`;
}

function stepCell(step: string, samples: readonly Sample[]): string {
  const rounds = [...Map.groupBy(samples, ({ round }) => round).values()];
  return rounds.some((round) => disturbanceReasons(round).length > 0) ? `${step} **disturbed**` : step;
}

/** Returns each server's total, how each differs from its baseline, and the target. */
function failureCells(
  { name, samples, figure }: Row,
  servers: readonly string[],
  columns: readonly RatioColumn[],
  verdicts: TableVerdicts,
): readonly string[] {
  const total = (server: string): number =>
    samples.reduce((sum, sample) => sum + (sample.server === server ? (sample.figures[figure] ?? Number.NaN) : 0), 0);
  const differences = columns.map(({ server, baseline, judges }) => {
    const excess = total(server) - total(baseline);
    const text = excess === 0 ? "equal" : `${formatNumber(Math.abs(excess))} ${excess < 0 ? "fewer" : "more"}`;
    if (judges !== "targets") return text;
    verdicts.checkFigure(excess <= 0, `${name}, ${server}: ${text}, no more than ${baseline}`);
    return excess <= 0 ? text : `${text} **missed**`;
  });
  return [...servers.map((server) => formatNumber(total(server))), ...differences, `no more than ${ETCD}`];
}

function judgedCell(row: Row, column: RatioColumn, verdicts: TableVerdicts): string {
  const { ratio, range } = summarizeFigure(row.samples, row.figure, column.server, column.baseline);
  if (ratio === undefined) return "";
  const name = `${row.name}, ${heading(column)}`;
  const text = formatRatio(ratio, range);
  if (column.judges === "targets") return ratioCell(verdicts, name, ratio, row.target, text);
  if (column.judges === "nothing" || row.kind === undefined) return text;
  const limit = REGRESSION_LIMITS[row.kind];
  const isMet = meetsTarget(ratio, limit);
  verdicts.check(isMet, `${name}: ${text}, ${limit.bound} ${limit.ratio.toFixed(2)}`);
  return isMet ? text : `${text} **regressed**`;
}

/** Formats a ratio, with the range of its rounds if there were several. */
export function formatRatio(ratio: number, range: Summary["range"]): string {
  return range ? `${ratio.toFixed(2)} (${range[0].toFixed(2)}–${range[1].toFixed(2)})` : ratio.toFixed(2);
}
