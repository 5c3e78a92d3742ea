import type { Bar, BarChart, BarPair } from "./bar-chart-spec.ts";
import { FAULT_CLIENTS, MAIN_FAULTS } from "./main-faults.ts";
import { figureText, serverRows, storedRows, type ReportRow } from "./stored-report.ts";

const FAULT_CLIENT = FAULT_CLIENTS.balanced;
const STEADY_REPORTS = ["steady-one-three", "steady-zones", "steady-regions", "steady-lists"];
const PRODUCTION_REPORT = "production-100000x1024";

/** Returns the manual's charts by their paths. Each has every row of its figure, whichever server is ahead in it. */
export function benchmarkCharts(): ReadonlyMap<string, BarChart> {
  const charts = {
    "failed-calls": faultChart("Failed calls when one of three members fails", failedCalls),
    "latency-median": steadyChart("Median time of a Kubernetes update, ms", "update, median ms"),
    "latency-p99": steadyChart("p99 time of a Kubernetes update, ms", "update, p99 ms"),
    rates: productionChart("Calls per second, warm", "Longer", "per second, warm"),
    "cpu-per-call": productionChart("The server's CPU time per call, µs", "Shorter", "server CPU per operation, µs"),
  };
  return new Map(Object.entries(charts).map(([name, chart]) => [`docs/pictures/${name}.svg`, chart]));
}

function faultChart(title: string, barOf: (row: ReportRow) => Bar): BarChart {
  const rows = storedRows("faults").filter(({ section }) => section === FAULT_CLIENT);
  const pairs = MAIN_FAULTS.map((name) => {
    const servers = serverRows(rows.filter(({ subject }) => subject === name));
    if (servers === undefined) throw new Error(`the fault "${name}" lacks the row of a server`);
    return { name, Kvorum: barOf(servers.Kvorum), etcd: barOf(servers.etcd) };
  });
  return {
    title,
    notes: ["etcd's Go client with one endpoint, a load balancer. Shorter is better."],
    scale: "shared",
    pairs,
  };
}

function failedCalls(row: ReportRow): Bar {
  const { value, label } = bar(row, "failed calls");
  return { value, label: `${label} of ${figureText(row, "calls")}` };
}

function steadyChart(title: string, figure: string): BarChart {
  const pairs = figurePairs(STEADY_REPORTS, figure);
  return { title, notes: ["Steady traffic. Shorter is better."], scale: "shared", pairs };
}

function productionChart(title: string, better: "Longer" | "Shorter", figure: string): BarChart {
  const store = storedRows(PRODUCTION_REPORT).find(({ subject }) => subject === "Store")?.cells[""];
  if (store === undefined) throw new Error(`the report ${PRODUCTION_REPORT} does not describe its store`);
  const notes = [`One member, ${store}.`, `${better} is better. Each pair has its own scale.`];
  return { title, notes, scale: "independent", pairs: figurePairs([PRODUCTION_REPORT], figure) };
}

function figurePairs(reports: readonly string[], figure: string): readonly BarPair[] {
  const rows = reports.flatMap(storedRows).filter(({ cells }) => cells["Figure"] === figure);
  if (rows.length === 0) throw new Error(`the figure "${figure}" is not in ${reports.join(" or ")}`);
  return rows.map((row) => ({
    name: row.subject.replace(/^./, (first) => first.toUpperCase()),
    Kvorum: bar(row, "Kvorum"),
    etcd: bar(row, "etcd"),
  }));
}

function bar(row: ReportRow, column: string): Bar {
  const label = figureText(row, column);
  return { value: Number(label.replaceAll(",", "")), label };
}
