import { readFileSync } from "node:fs";
import { join } from "node:path";
import { marked, type Tokens } from "marked";
import { repositoryRoot } from "../repository-root.ts";

/** One row of a report's table. */
export interface ReportRow {
  /** The heading above the table. */
  readonly section: string;
  /** The first column, such as the step or the fault. An empty cell repeats the one above it. */
  readonly subject: string;
  /** The cells, by their column's heading. */
  readonly cells: Readonly<Record<string, string>>;
}

/** Returns the rows of all tables in the Markdown of a benchmark's report, without the marks of disturbed steps. */
export function reportRows(markdown: string): readonly ReportRow[] {
  const rows: ReportRow[] = [];
  let section = "";
  let subject = "";
  for (const token of marked.lexer(markdown)) {
    if (token.type === "heading") section = (token as Tokens.Heading).text;
    if (token.type !== "table") continue;
    const table = token as Tokens.Table;
    for (const row of table.rows) {
      subject = row[0]?.text.replace(" **disturbed**", "") || subject;
      const cells = Object.fromEntries(table.header.map(({ text }, column) => [text, row[column]?.text ?? ""]));
      rows.push({ section, subject, cells });
    }
  }
  return rows;
}

/** Returns the figure in a column as the report prints it, without its target. Throws if the cell has none. */
export function figureText({ subject, cells }: ReportRow, column: string): string {
  const text = /^\d[\d,]*(?:\.\d+)?(?= |$)/.exec(cells[column] ?? "")?.[0];
  if (text === undefined) throw new Error(`the row "${subject}" has no figure in the column "${column}"`);
  return text;
}

/** Picks both servers' rows from those of one subject. Returns undefined for a table that has a column for each server. */
export function serverRows(rows: readonly ReportRow[]): Readonly<Record<"Kvorum" | "etcd", ReportRow>> | undefined {
  const [Kvorum, etcd] = ["Kvorum", "etcd"].map((server) => rows.find(({ cells }) => cells["Server"] === server));
  return Kvorum && etcd && { Kvorum, etcd };
}

const storedReports = new Map<string, readonly ReportRow[]>();

/** Returns the rows of a report in test/bench/results, by its name without `.md`. */
export function storedRows(report: string): readonly ReportRow[] {
  const path = join(repositoryRoot, `test/bench/results/${report}.md`);
  const rows = storedReports.get(report) ?? reportRows(readFileSync(path, "utf8"));
  storedReports.set(report, rows);
  return rows;
}
