import { expect, test } from "vitest";
import { FEATURES } from "#/test/bench/features/feature-list.ts";
import { rowsOf } from "#/test/bench/features/feature.ts";
import { featureReport } from "#/test/bench/features/report.ts";

const ROWS = rowsOf(FEATURES);
const contenders = [{ label: "etcd" }, { label: "Kvorum" }];

/** Reports rows in which every figure of etcd is 1. `figuresOf` returns those of Kvorum that differ. */
function report(rows, figuresOf) {
  const [failed, missed] = [[], []];
  const samples = rows.flatMap((row) => {
    const equal = { millis: 1, cpuMillis: 1, anonymousMib: 1, answer: 1 };
    return [
      { round: 1, server: "etcd", step: row.name, figures: equal },
      { round: 1, server: "Kvorum", step: row.name, figures: { ...equal, ...figuresOf(row) } },
    ];
  });
  const verdicts = {
    check: (isPassed, text) => isPassed || failed.push(text),
    checkFigure: (isMet, text) => isMet || missed.push(text),
  };
  return { text: featureReport(samples, { rows, contenders }, verdicts).join("\n"), failed, missed };
}

const named = (...names) => ROWS.filter(({ name }) => names.includes(name));

test("the mean of the core features covers their 55 large rows and no others", () => {
  const { text, missed } = report(ROWS, ({ feature, size }) => ({
    cpuMillis: feature.isCore && size === "large" ? 0.7 : 0.1,
  }));
  expect(text).toContain("| Core features, large input | 55 | 0.70 **missed** |");
  expect(missed).toEqual([
    "Core features, large input, mean CPU time: 0.70, at most 0.68",
    "list of all keys without values, large, CPU time: 0.70, at most 0.5",
    "HashKV, large, CPU time: 0.70, at most 0.5",
  ]);
});

test("the worst row comes first, the mean is geometric, and a part of the core features has no target for it", () => {
  const cpu = { "get, large": 0.5, "put, large": 8 };
  const { text, missed } = report(named(...Object.keys(cpu)), ({ name }) => ({ cpuMillis: cpu[name] }));
  expect(text.match(/^\| \w+, large/gm)).toEqual(["| put, large", "| get, large"]);
  expect(text).toContain("| Core features, large input | 2 | 2.00 |");
  expect(missed).toEqual(["put, large, CPU time: 8.00, at most 1.25"]);
});

test("a feature's own target replaces the general one only for its large input", () => {
  const { missed } = report(named("HashKV, small", "HashKV, large"), () => ({ cpuMillis: 0.7 }));
  expect(missed).toEqual(["HashKV, large, CPU time: 0.70, at most 0.5"]);
});

test("an answer that differs from etcd's fails the run", () => {
  expect(report(named("HashKV, large"), () => ({ answer: 2 })).failed).toEqual([
    "HashKV, large: all servers give the same answer: 1, 2",
  ]);
});

test("no two rows share a name, because the samples are grouped by it", () => {
  expect(new Set(ROWS.map(({ name }) => name)).size).toBe(ROWS.length);
});
