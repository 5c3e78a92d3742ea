import { expect, test, vi } from "vitest";
import type { Axis } from "../../bench/growth/axis.ts";
import { chart } from "../../bench/growth/chart.ts";
import { markdown } from "../../bench/growth/markdown.ts";
import { growthCommand, readOptions, type Options } from "../../bench/growth/options.ts";
import type { Results } from "../../bench/growth/results.ts";
import { runAxis } from "../../bench/growth/run-axis.ts";

/**
 * A fake benchmark axis, which is a quantity that is measured at increasing values, called points. It records how much
 * it has grown at each point. Point 30 fails, and point 50 needs more space than any disk has.
 */
const AXIS: Axis = {
  name: "keys",
  unit: "keys",
  method: "",
  defaultPoints: () => [10, 15, 30, 40, 50],
  minPoint: 1,
  curves: [{ step: "fill", figure: "added", title: "added" }],
  diskBytes: (point) => (point === 50 ? Infinity : 0),
  start: (trial) =>
    Promise.resolve(async (point, previous) => {
      await trial.measure("fill", () =>
        point === 30 ? Promise.reject(new Error("timed out")) : Promise.resolve({ added: point - previous }),
      );
    }),
};

async function runTestAxis(label: "etcd" | "Kvorum"): Promise<Results> {
  using _ = vi.spyOn(console, "error").mockReturnValue();
  const results: Results = {
    axis: AXIS.name,
    setup: {},
    servers: [label],
    points: AXIS.defaultPoints(),
    samples: [],
    failures: [],
  };
  const binary = { name: label, command: [label], isKvorum: label === "Kvorum" } as const;
  await runAxis(
    { axis: AXIS, results, driverProgram: "", seconds: 1, verdicts: { report: vi.fn() }, save: () => undefined },
    { label, binary, flags: [], memoryLimitMib: undefined },
  );
  return results;
}

function parseOptions(args: readonly string[]): Options {
  const command = growthCommand().exitOverride().configureOutput({ writeErr: vi.fn() });
  return readOptions(command.parse(args, { from: "user" }));
}

test("after a failure, the etcd run continues with a fresh store, and the report explains each missing value", async () => {
  const report = markdown(AXIS, await runTestAxis("etcd"));
  expect(report).toContain("| fill: added | etcd | 10 | 5 |  | 40 |  |");
  expect(report).toContain("etcd at 30 keys: fill, etcd failed: timed out");
  expect(report).toContain("etcd at 50 keys: not run, because it needs about");
});

test("after a failure, the Kvorum run stops and keeps its earlier results", async () => {
  expect(markdown(AXIS, await runTestAxis("Kvorum"))).toContain("| fill: added | Kvorum | 10 | 5 |  |  |  |");
});

test("a curve with gaps can be drawn", async () => {
  const svg = chart(AXIS, await runTestAxis("etcd"));
  expect(svg).toContain("fill: added");
  expect(svg).not.toContain("NaN");
});

test("options select axes and replace their points", () => {
  const { axes } = parseOptions(["--only=size,members", "--size=0.5,2"]);
  expect(Object.fromEntries(axes.map(({ axis, points }) => [axis.name, points]))).toEqual({
    size: [0.5, 2],
    members: [1, 3, 5, 7],
  });
});

test.each(["--keys=2,1", "--keys=1.5", "--size=", "--watchers=100", "--memory-limit=0", "--only=key"])(
  "%s is rejected",
  (arg) => {
    expect(() => parseOptions([arg])).toThrow(/must be|no axis/);
  },
);
