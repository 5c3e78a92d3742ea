import { CommandError, ExitCode } from "../command-error.ts";

/** The result of an etcdutl command, with the data for each output format. */
export interface PrintableResult {
  /** The object that `-w json` prints. */
  readonly json: Readonly<Record<string, string | number>>;
  /** The lines that `-w fields` prints, each with a label and a value. */
  readonly fields: readonly (readonly [label: string, value: string | number])[];
  /** The columns that `-w simple` and `-w table` print, each with a heading and a value. */
  readonly columns: readonly (readonly [heading: string, text: string])[];
}

const PRINTERS: Readonly<Record<string, (result: PrintableResult) => string>> = {
  simple: ({ columns }) => `${columns.map(([, text]) => text).join(", ")}\n`,
  table: ({ columns }) => formatTable(columns),
  json: ({ json }) => `${JSON.stringify(json)}\n`,
  fields: ({ fields }) => fields.map(([label, value]) => `${JSON.stringify(label)} : ${value}\n`).join(""),
};

/**
 * Returns the printer for a format. Throws for an unknown format, and for protobuf, because these results have no
 * protobuf message.
 */
export function resultPrinter(format: string): (result: PrintableResult) => string {
  const printer = Object.hasOwn(PRINTERS, format) ? PRINTERS[format] : undefined;
  if (printer !== undefined) return printer;
  const reason = format === "protobuf" ? "protobuf not supported as output format" : "unsupported output format";
  throw new CommandError(reason, ExitCode.unsupportedOutput);
}

/** Renders a table with centered headings and right-aligned values. */
function formatTable(columns: PrintableResult["columns"]): string {
  const widths = columns.map(([heading, text]) => Math.max(heading.length, text.length));
  const rule = `+${widths.map((width) => "-".repeat(width + 2)).join("+")}+\n`;
  const headings = columns.map(([heading], column) => centered(heading, widths[column] ?? 0));
  const cells = columns.map(([, text], column) => text.padStart(widths[column] ?? 0));
  return rule + formatRow(headings) + rule + formatRow(cells) + rule;
}

function formatRow(cells: readonly string[]): string {
  return `| ${cells.join(" | ")} |\n`;
}

function centered(text: string, width: number): string {
  const left = Math.floor((width - text.length) / 2);
  return (" ".repeat(left) + text).padEnd(width);
}
