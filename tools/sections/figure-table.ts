import { figureText, serverRows, storedRows, type ReportRow } from "../pictures/stored-report.ts";
import { table } from "../reference/markdown.ts";

/** Selects a figure of a report in test/bench/results. A cell combines what its table, its row and its column select. */
export interface Selector {
  readonly report?: string;
  /** The heading above the report's table. */
  readonly section?: string;
  /** The report's first column, such as the step or the fault. */
  readonly subject?: string;
  readonly figure?: string;
  /** `pair` reads Kvorum / etcd, which is the default. Any other value names a column of the report. */
  readonly show?: string;
}

/** A table of the manual whose cells come from stored reports. */
export interface FigureTable extends Selector {
  /** The heading of the first column. */
  readonly corner: string;
  readonly rows: Readonly<Record<string, Selector>>;
  readonly columns: Readonly<Record<string, Selector>>;
}

/** The selector of the ratio with its range. */
export const RATIO: Selector = { show: "Kvorum ÷ etcd" };

/** Builds a table. A cell stays empty if its report lacks the figure, but no whole row or column may. */
export function figureTable({ corner, rows, columns, ...shared }: FigureTable): string {
  const cells = Object.values(rows).map((row) =>
    Object.values(columns).map((column) => cellText({ ...shared, ...row, ...column })),
  );
  const empty = [
    ...Object.keys(rows).filter((_, row) => cells[row]?.every((cell) => cell === "")),
    ...Object.keys(columns).filter((_, column) => cells.every((row) => row[column] === "")),
  ];
  if (empty.length > 0) throw new Error(`the stored reports have no figure for "${empty.join('", "')}"`);
  const lines = Object.keys(rows).map((label, row) => [label].concat(cells[row] ?? []));
  return table([corner, ...Object.keys(columns)], lines, { hasFigures: true });
}

function cellText({ report = "", section, subject, figure = "", show = "pair" }: Selector): string {
  const rows = storedRows(report).filter((row) => row.subject === subject && (section ?? row.section) === row.section);
  const servers = serverRows(rows);
  if (servers) return `${figureText(servers.Kvorum, figure)} / ${figureText(servers.etcd, figure)}`;
  const row = rows.find(({ cells }) => (cells["Figure"] ?? "") === figure);
  if (row === undefined) return "";
  return show === "pair" ? `${figureText(row, "Kvorum")} / ${figureText(row, "etcd")}` : withRange(row, show);
}

function withRange(row: ReportRow, column: string): string {
  return `${figureText(row, column)}${/ \([\d.]+–[\d.]+\)/.exec(row.cells[column] ?? "")?.[0] ?? ""}`;
}
