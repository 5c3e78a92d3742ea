import { expect, test } from "vitest";
import { goDurationText } from "#/server/lib/base/go-duration.ts";

test.each([
  [0, "0s"],
  [0.25, "250µs"],
  [100, "100ms"],
  [123.4567, "123.457ms"],
  [999.9999, "1s"],
  [1500, "1.5s"],
  [90_500, "1m30.5s"],
  [3_600_000, "1h0m0s"],
])("%d ms is formatted as %s", (durationMs, text) => {
  expect(goDurationText(durationMs)).toBe(text);
});
