import { expect, test } from "vitest";
import { jsonLogger } from "#/server/observability/logs/json-logger.ts";
import { LogSampler } from "#/server/observability/logs/log-sampler.ts";

test("truncates long fields and samples repeated messages so that a client cannot flood the log", () => {
  const lines: string[] = [];
  const logger = jsonLogger({ write: (line) => lines.push(line) }, "info");
  for (let at = 0; at < 2000; at++) logger.warn("refused", { user: "x".repeat(100_000), at });
  expect(JSON.parse(lines[0] ?? "")).toMatchObject({ user: `${"x".repeat(1024)}…`, at: 0 });
  expect(lines.length).toBeLessThan(500);
});

test("logs the first 100 lines per second for each message, and then every 100th", () => {
  const sampler = new LogSampler();
  const admitted = (message: string, nowMs: number): number =>
    Array.from({ length: 1000 }, () => sampler.shouldWrite(message, nowMs)).filter(Boolean).length;
  expect([admitted("a", 0), admitted("b", 0), admitted("a", 999), admitted("a", 1000)]).toEqual([109, 109, 10, 109]);
});
