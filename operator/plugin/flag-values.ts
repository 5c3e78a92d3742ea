import { InvalidArgumentError } from "commander";
import { durationMs } from "../types/schema/duration.ts";

/** Parses a flag's duration into milliseconds. */
export function parseDuration(text: string): number {
  const ms = text === "0" ? 0 : durationMs(text);
  if (ms === undefined) throw new InvalidArgumentError("Use a duration such as 30s or 10m.");
  return ms;
}

/** Parses a flag's positive integer. */
export function parsePositive(text: string): number {
  if (!/^[1-9]\d{0,8}$/.test(text)) throw new InvalidArgumentError("Use a positive whole number.");
  return Number(text);
}

/** Gathers the values of a flag that may be repeated. */
export function collectRepeated(value: string, previous: readonly string[] = []): readonly string[] {
  return [...previous, value];
}
