import type { Verdicts } from "#/test/support/harness/verdicts.ts";
import { formatRatio } from "../shared/comparison-table.ts";
import { ETCD, KVORUM, type Contender } from "../shared/contender.ts";
import { summarizeFigure, type Sample } from "../shared/summary.ts";
import { formatNumber, markdownTable, ratioCell, type Target } from "../shared/table.ts";
import { FEATURES } from "./feature-list.ts";
import type { Row } from "./feature.ts";

/** The highest ratio of CPU time for a row that has no target of its own. */
const CPU_TARGET = 1.25;
/** The highest geometric mean of CPU time over the core features. */
const CORE_MEAN_TARGET = 0.68;

const LABELS = { millis: "time", cpuMillis: "CPU time", anonymousMib: "memory" } as const;
type Figure = keyof typeof LABELS;
const TIMES = ["cpuMillis", "millis"] as const;

type ReportVerdicts = Pick<Verdicts, "check" | "checkFigure">;
type Server = Pick<Contender, "label" | "isReference">;

/** A row with its samples of all servers and rounds. */
interface Measured extends Row {
  readonly samples: readonly Sample[];
}

/** Returns the report's paragraphs. It checks the targets, and that all servers have given the same answers. */
export function featureReport(
  samples: readonly Sample[],
  { rows, contenders }: { readonly rows: readonly Row[]; readonly contenders: readonly Server[] },
  verdicts: ReportVerdicts,
): readonly string[] {
  const measured = rows.map((row) => ({ ...row, samples: samples.filter(({ step }) => step === row.name) }));
  for (const row of measured) checkAnswers(row, verdicts);
  const compared = measured
    .filter(({ feature }) => feature.hasNoPeer !== true)
    .toSorted((a, b) => ratioOf(b, "cpuMillis", KVORUM) - ratioOf(a, "cpuMillis", KVORUM));
  const servers = contenders.filter(({ label }) => label !== ETCD);
  const withMemory = compared.filter(({ feature }) => feature.reportsMemory === true);
  const alone = measured.filter(({ feature }) => feature.hasNoPeer === true);
  const sections: readonly (readonly [title: string, rows: readonly Measured[], table: () => string])[] = [
    ["Geometric means", compared, () => meanTable(compared, servers, verdicts)],
    [
      "One operation, in ms, with the worst CPU time first",
      compared,
      () => ratioTable(compared, TIMES, servers, verdicts),
    ],
    [
      "Anonymous memory afterwards, in MiB",
      withMemory,
      () => ratioTable(withMemory, ["anonymousMib"], servers, verdicts),
    ],
    ["Features without a peer, in ms", alone, () => valueTable(alone, servers)],
  ];
  return [
    ...sections.flatMap(([title, { length }, table]) => (length === 0 ? [] : [`## ${title}`, table()])),
    ...compared.flatMap((row) => resumptionNote(row, contenders)),
  ];
}

function checkAnswers({ name, samples }: Measured, verdicts: ReportVerdicts): void {
  if (!samples.some(({ figures }) => "answer" in figures)) return;
  const answers = new Set(samples.map(({ figures }) => figures["answer"]));
  verdicts.check(answers.size === 1, `${name}: all servers give the same answer: ${[...answers].join(", ")}`);
}

function meanTable(rows: readonly Measured[], servers: readonly Server[], verdicts: ReportVerdicts): string {
  const core = rows.filter(({ feature, size }) => feature.isCore === true && size === "large");
  const hasAllCore = core.length === FEATURES.filter(({ isCore }) => isCore).length;
  const groups = [
    { title: "Core features, large input", group: core, ratio: hasAllCore ? CORE_MEAN_TARGET : undefined },
    { title: "All rows", group: rows, ratio: undefined },
  ].filter(({ group }) => group.length > 0);
  const cells = groups.map(({ title, group, ratio }) => [
    title,
    String(group.length),
    ...TIMES.flatMap((figure) =>
      servers.map((server) => {
        const logSum = group.reduce((sum, row) => sum + Math.log(ratioOf(row, figure, server.label)), 0);
        const target = figure === "cpuMillis" ? targetFor(server, ratio) : undefined;
        return ratioCell(verdicts, `${title}, mean ${LABELS[figure]}`, Math.exp(logSum / group.length), target);
      }),
    ),
    ratio === undefined ? "" : `CPU time at most ${String(ratio)}`,
  ]);
  return markdownTable(["", "Rows", ...TIMES.flatMap((figure) => ratioHeadings(figure, servers)), "Target"], cells);
}

function ratioTable(
  rows: readonly Measured[],
  figures: readonly Figure[],
  servers: readonly Server[],
  verdicts: ReportVerdicts,
): string {
  const labels = [ETCD, ...servers.map(({ label }) => label)];
  const cells = rows.map((row) => {
    const targets = targetsOf(row);
    const ratioCells = (figure: Figure): readonly string[] =>
      servers.map((server) => {
        const { ratio = Number.NaN, range } = summarizeFigure(row.samples, figure, server.label, ETCD);
        const target = targetFor(server, targets[figure]);
        return ratioCell(verdicts, `${row.name}, ${LABELS[figure]}`, ratio, target, formatRatio(ratio, range));
      });
    const limits = figures.flatMap((figure) =>
      targets[figure] === undefined ? [] : [`${LABELS[figure]} ${String(targets[figure])}`],
    );
    return [...rowCells(row), ...figures.flatMap(ratioCells), limits.join(", "), ...valueCells(row, figures, labels)];
  });
  const ratios = figures.flatMap((figure) => ratioHeadings(figure, servers));
  return markdownTable(["Row", "Input", ...ratios, "At most", ...valueHeadings(figures, labels)], cells);
}

function valueTable(rows: readonly Measured[], servers: readonly Server[]): string {
  const labels = servers.map(({ label }) => label);
  const cells = rows.map((row) => [...rowCells(row), ...valueCells(row, TIMES, labels)]);
  return markdownTable(["Row", "Input", ...valueHeadings(TIMES, labels)], cells);
}

/** Returns a row's targets. The general one applies unless the row has its own for the time or the CPU time. */
function targetsOf({ feature, size }: Row): Partial<Record<Figure, number>> {
  const own = size === "large" ? feature.targets : undefined;
  return { ...(own?.millis === undefined && { cpuMillis: CPU_TARGET }), ...own };
}

/** An earlier commit has no targets. */
function targetFor({ isReference }: Server, ratio: number | undefined): Target | undefined {
  return ratio === undefined || isReference === true ? undefined : { bound: "at most", ratio };
}

function resumptionNote({ name, samples }: Measured, servers: readonly Server[]): readonly string[] {
  if (!samples.some(({ figures }) => (figures["resumedPercent"] ?? 0) > 0)) return [];
  const shares = servers.map(
    ({ label }) => `${summarizeFigure(samples, "resumedPercent", label, label).value.toFixed(0)}% on ${label}`,
  );
  return [`The resumed TLS sessions of "${name}" were ${shares.join(" and ")}.`];
}

function ratioOf({ samples }: Measured, figure: Figure, server: string): number {
  return summarizeFigure(samples, figure, server, ETCD).ratio ?? Number.NaN;
}

function rowCells({ name, feature, inputSize }: Row): readonly string[] {
  const unit = feature.input?.[2];
  return [name, unit === undefined ? "" : `${formatNumber(inputSize)} ${inputSize === 1 ? unit.slice(0, -1) : unit}`];
}

function valueCells({ samples }: Measured, figures: readonly Figure[], labels: readonly string[]): readonly string[] {
  return figures.flatMap((figure) =>
    labels.map((label) => formatNumber(summarizeFigure(samples, figure, label, label).value)),
  );
}

function valueHeadings(figures: readonly Figure[], labels: readonly string[]): readonly string[] {
  return figures.flatMap((figure) => labels.map((label) => `${label}, ${LABELS[figure]}`));
}

function ratioHeadings(figure: Figure, servers: readonly Server[]): readonly string[] {
  return servers.map(({ label }) => `${label} ÷ ${ETCD}, ${LABELS[figure]}`);
}
