import { stripVTControlCharacters } from "node:util";
import { Option } from "commander";
import { stringify } from "yaml";
import type { KubeObject } from "../kube/kube-object.ts";

export type OutputFormat = "json" | "yaml";

/** Creates the `-o` option, which makes a command print JSON or YAML instead of text. */
export function outputOption(): Option {
  return new Option("-o, --output <format>", "print the result as data").choices(["json", "yaml"]);
}

/** Serializes a value as JSON or YAML. It writes YAML 1.1, which is the version that kubectl reads. */
export function serialize(value: unknown, format: OutputFormat): string {
  if (format === "json") return `${JSON.stringify(value, undefined, 2)}\n`;
  return stringify(value, { version: "1.1", aliasDuplicateObjects: false, lineWidth: 0 });
}

/** Returns an object without its `managedFields`, which kubectl also hides. */
export function withoutManagedFields<T extends KubeObject>(object: T): T {
  return { ...object, metadata: { ...object.metadata, managedFields: undefined } };
}

const width = (cell = ""): number => stripVTControlCharacters(cell).length;

/** Aligns cells in columns, as kubectl does. Color codes do not count toward a cell's width. */
export function formatTable(rows: readonly (readonly string[])[]): string {
  const widths = (rows[0] ?? []).map((_, column) =>
    rows.reduce((widest, row) => Math.max(widest, width(row[column])), 0),
  );
  const pad = (cell: string, column: number): string => cell + " ".repeat((widths[column] ?? 0) - width(cell));
  return rows.map((row) => `${row.map(pad).join("   ").trimEnd()}\n`).join("");
}

/** Formats a time relative to now, such as `5m ago` or `in 12d`. */
export function relativeTime(time: string, nowMs: number): string {
  const seconds = Math.round((Date.parse(time) - nowMs) / 1000);
  const units = [
    [86_400, "d"],
    [3600, "h"],
    [60, "m"],
  ] as const;
  const [size, unit] = units.find(([unitSeconds]) => Math.abs(seconds) >= 2 * unitSeconds) ?? [1, "s"];
  const span = `${String(Math.floor(Math.abs(seconds) / size))}${unit}`;
  return seconds > 0 ? `in ${span}` : `${span} ago`;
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
