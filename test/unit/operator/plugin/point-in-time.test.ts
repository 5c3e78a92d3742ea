import { expect, test } from "vitest";
import { parsePoint } from "#/operator/plugin/point-in-time.ts";

const NOW_MS = Date.parse("2026-12-01T12:00:00Z");

test.each([
  ["2026-12-01T12:30:00+01:00", { time: "2026-12-01T11:30:00.000Z" }],
  ["2026-12-01 11:30:00.25z", { time: "2026-12-01T11:30:00.250Z" }],
  ["1h30m", { time: "2026-12-01T10:30:00.000Z" }],
  ["42", { revision: 42 }],
  ["latest", {}],
])("%s means %j", (text, point) => {
  expect(parsePoint(text, NOW_MS)).toEqual(point);
});

test.each([
  "2026-12-01T11:30:00",
  "2026-12-01",
  "2026-02-30T00:00:00Z",
  "2026-12-01T25:00:00Z",
  "2027-01-01T00:00:00Z",
  "0",
  "2d",
  "",
])("%j is rejected", (text) => {
  expect(() => parsePoint(text, NOW_MS)).toThrow(/Use a time with its zone|in the future/);
});
