import type { Contender } from "../shared/contender.ts";
import { cpuLabels, withWholeTimeOfEtcd } from "../shared/cpu-usage.ts";
import { median } from "../shared/summary.ts";
import { formatNumber, markdownTable, type FigureVerdicts } from "../shared/table.ts";
import type { ClientKind } from "./client-kinds.ts";
import type { Fault } from "./fault-list.ts";
import { LABELS, type Figure } from "./figures.ts";
import type { Options } from "./options.ts";
import type { FaultResult } from "./run-fault.ts";

const FIGURES = Object.keys(LABELS) as readonly Figure[];

export interface FaultSample extends FaultResult {
  readonly round: number;
  readonly server: string;
  readonly fault: string;
}

/** Renders one table for each kind of client, with the medians of the rounds, and checks Kvorum's targets. */
export function faultTables(samples: readonly FaultSample[], options: Options, verdicts: FigureVerdicts): string[] {
  return options.clients.flatMap((client) => {
    const rows = options.faults.flatMap((fault) =>
      options.contenders.flatMap((server, index) => {
        const rounds = samples.filter(
          (sample) => sample.client === client.name && sample.fault === fault.name && sample.server === server.label,
        );
        if (rounds.length === 0) return [];
        return [[index === 0 ? fault.title : "", server.label, ...cells(rounds, { client, fault, server }, verdicts)]];
      }),
    );
    return [`## ${client.title}`, markdownTable(["Fault", "Server", ...Object.values(LABELS)], rows)];
  });
}

/** Renders the CPU time per call, with the medians of the rounds. It includes the start of a member that returns. */
export function cpuTable(samples: readonly FaultSample[], { faults, contenders }: Options): string[] {
  const labels = cpuLabels("call");
  const rows = faults.flatMap(({ name, title }) =>
    contenders.flatMap(({ label }, index) => {
      const rounds = samples
        .filter(({ fault, server }) => fault === name && server === label)
        .map(({ server, cpu }) => withWholeTimeOfEtcd({ server, figures: cpu }).figures);
      if (rounds.length === 0) return [];
      const values = Object.keys(labels).map((figure) => median(rounds.map((each) => each[figure] ?? Number.NaN)));
      return [[index === 0 ? title : "", label, ...values.map(formatNumber)]];
    }),
  );
  return ["## CPU time, for all clients together", markdownTable(["Fault", "Server", ...Object.values(labels)], rows)];
}

/** Formats the figures of one run for the log. */
export function figuresLine({ figures }: FaultResult): string {
  return FIGURES.flatMap((figure) => {
    const value = figures[figure];
    return value === undefined ? [] : [`${LABELS[figure]}: ${formatFigure(value)}`];
  }).join("; ");
}

function cells(
  rounds: readonly FaultSample[],
  { client, fault, server }: { readonly client: ClientKind; readonly fault: Fault; readonly server: Contender },
  verdicts: FigureVerdicts,
): readonly string[] {
  return FIGURES.map((figure) => {
    const values = rounds.flatMap(({ figures }) => figures[figure] ?? []);
    if (values.length === 0) return "";
    const text = formatFigure(median(values));
    const hasTargets = server.binary.isKvorum && server.isReference !== true;
    const target = hasTargets ? fault.targets?.[client.name]?.[figure] : undefined;
    if (target === undefined) return text;
    const [isMet, bound] = [median(values) <= target, `at most ${String(target)}`];
    verdicts.checkFigure(isMet, `${fault.name}, ${client.name}, ${server.label}, ${LABELS[figure]}: ${text}, ${bound}`);
    return `${text} (${bound})${isMet ? "" : " **missed**"}`;
  });
}

function formatFigure(value: number): string {
  return formatNumber(Math.round(value * 100) / 100);
}
