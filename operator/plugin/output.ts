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
