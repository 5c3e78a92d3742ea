import { InvalidArgumentError } from "commander";
import { durationMs } from "../types/schema/duration.ts";

const RFC_3339 = /^(\d{4}-\d\d-\d\d)[T ](\d\d:\d\d:\d\d(?:\.\d{1,9})?)(Z|[+-]\d\d:\d\d)$/;

/**
 * A moment in a cluster's history. If neither field is set, it means the latest moment in the archive, which is the
 * continuous backup of the cluster's changes.
 */
export interface PointInTime {
  readonly time?: string;
  readonly revision?: number;
}

/** Parses `--to`: RFC 3339 with a zone, a duration before now, a revision, or `latest`. */
export function parsePoint(input: string, nowMs: number): PointInTime {
  const text = input.trim().toUpperCase();
  if (text === "LATEST") return {};
  if (/^[1-9]\d{0,14}$/.test(text)) return { revision: Number(text) };
  const agoMs = durationMs(text.toLowerCase());
  const [, date = "", timeOfDay = "", zone = ""] = RFC_3339.exec(text) ?? [];
  // JavaScript would read February 30 as a day in March.
  const isDate = !Number.isNaN(Date.parse(date)) && new Date(date).toISOString().startsWith(date);
  const ms = agoMs === undefined ? (isDate ? Date.parse(`${date}T${timeOfDay}${zone}`) : Number.NaN) : nowMs - agoMs;
  if (!(ms >= 0))
    throw new InvalidArgumentError(
      "Use a time with its zone (2026-12-01T10:00:00Z), a duration (10m), a revision or latest.",
    );
  if (ms > nowMs) throw new InvalidArgumentError("That time is in the future.");
  return { time: new Date(ms).toISOString() };
}

/** Describes a point in time for a message. */
export function describePoint({ time, revision }: PointInTime): string {
  return time ?? (revision === undefined ? "the end of the archive" : `revision ${String(revision)}`);
}
