import { stripVTControlCharacters } from "node:util";

const width = (cell = ""): number => stripVTControlCharacters(cell).length;

/** Aligns cells in columns, as kubectl does. Color codes do not count toward a cell's width. */
export function formatTable(rows: readonly (readonly string[])[]): string {
  const widths = (rows[0] ?? []).map((_, column) =>
    rows.reduce((widest, row) => Math.max(widest, width(row[column])), 0),
  );
  const pad = (cell: string, column: number): string => cell + " ".repeat((widths[column] ?? 0) - width(cell));
  return rows.map((row) => `${row.map(pad).join("   ").trimEnd()}\n`).join("");
}

const hexEscape = (text: string, encoding: BufferEncoding): string =>
  Buffer.from(text, encoding).toString("hex").replaceAll(/../g, "\\x$&");

/**
 * Converts a key to text, and escapes unprintable characters. Clients choose the keys, so a control character must not
 * reach the terminal.
 */
export function printable(bytes: Uint8Array): string {
  const buffer = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
  const text = buffer.toString();
  return text.includes("\uFFFD")
    ? buffer.toString("latin1").replaceAll(/[^ -~]/g, (byte) => hexEscape(byte, "latin1"))
    : text.replaceAll(/\p{C}/gu, (character) => hexEscape(character, "utf8"));
}
