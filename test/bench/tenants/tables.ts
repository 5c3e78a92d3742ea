import { cpuLabels, withWholeTimeOfEtcd } from "../shared/cpu-usage.ts";
import { summarizeFigure, type Sample } from "../shared/summary.ts";
import { formatNumber, markdownTable, ratioCell, type FigureVerdicts } from "../shared/table.ts";
import { ALONE, WITH_LIMITS } from "./floods.ts";
import { AUDITED, NO_POLICY, QUOTAS } from "./put-cost.ts";

/** The target for the quiet tenant's p99 under a flood with limits, as a multiple of its p99 alone. */
const MAX_P99_RATIO = 2;
/** The targets for the CPU time per put. Without a policy it must be unchanged, with 2% allowed for noise. */
const MAX_CPU_RATIOS: Readonly<Record<string, number>> = { [NO_POLICY]: 1.02, [QUOTAS]: 1.05, [AUDITED]: 1.2 };

const FLOOD_FIGURES = {
  updateMedianMs: "quiet tenant's update, median ms",
  updateP99Ms: "quiet tenant's update, p99 ms",
  watchP99Ms: "quiet tenant's watch delay, p99 ms",
  acceptedPerSecond: "flood, accepted per second",
  refusedPerSecond: "flood, refused per second",
  eventsPerSecond: "flood, watch events per second",
  ...cpuLabels("request"),
};

/** Renders the quiet tenant's latencies, with one column for each server. */
export function floodTable(samples: readonly Sample[], servers: readonly string[], verdicts: FigureVerdicts): string {
  const byStep = Map.groupBy(samples.map(withWholeTimeOfEtcd), ({ step }) => step);
  const value = (step: string, figure: string, server: string): number =>
    summarizeFigure(byStep.get(step) ?? [], figure, server, server).value;
  const rows = [...byStep].flatMap(([step, stepSamples]) => {
    const figureRows = Object.entries(FLOOD_FIGURES)
      .filter(([figure]) => stepSamples.some(({ figures }) => figures[figure] !== undefined))
      .map(([figure, label], index) => [
        index === 0 ? step : "",
        label,
        ...servers.map((server) => formatNumber(value(step, figure, server))),
        "",
      ]);
    if (step === ALONE) return figureRows;
    const ratios = servers.map((server) =>
      ratioCell(
        verdicts,
        `${step}, ${server}, update p99 ÷ p99 alone`,
        value(step, "updateP99Ms", server) / value(ALONE, "updateP99Ms", server),
        server === WITH_LIMITS ? { bound: "at most", ratio: MAX_P99_RATIO } : undefined,
      ),
    );
    return [...figureRows, ["", "update p99 ÷ p99 alone", ...ratios, `with limits, at most ${String(MAX_P99_RATIO)}`]];
  });
  return markdownTable(["Flood", "Figure", ...servers, "Target"], rows);
}

/** Renders the CPU time per put. A policy is compared with no policy, and no policy with the earlier build. */
export function costTable(samples: readonly Sample[], servers: readonly string[], verdicts: FigureVerdicts): string {
  const rows = servers.map((server, index) => {
    const baseline = index === 0 ? undefined : server === NO_POLICY ? servers[0] : NO_POLICY;
    const { value, ratio = Number.NaN } = summarizeFigure(samples, "cpuMicros", server, baseline ?? server);
    const perSecond = summarizeFigure(samples, "perSecond", server, server).value;
    const threadMicros = summarizeFigure(samples, "threadMicros", server, server).value;
    const maxRatio = MAX_CPU_RATIOS[server] ?? Infinity;
    const name = `CPU per put, ${server} ÷ ${baseline ?? ""}`;
    const comparison = baseline
      ? [
          baseline,
          ratioCell(verdicts, name, ratio, { bound: "at most", ratio: maxRatio }, ratio.toFixed(3)),
          `at most ${String(maxRatio)}`,
        ]
      : ["", "", ""];
    return [server, formatNumber(perSecond), formatNumber(value), ...comparison, formatNumber(threadMicros)];
  });
  return markdownTable(
    [
      "Kvorum",
      "Puts per second",
      "CPU per put, µs",
      "Compared with",
      "Ratio",
      "Target",
      "CPU per put of the busiest thread, µs",
    ],
    rows,
  );
}
