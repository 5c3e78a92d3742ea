import { expect, test, vi } from "vitest";
import { ALONE, WITH_LIMITS } from "#/test/bench/tenants/floods.ts";
import { AUDITED, NO_POLICY, QUOTAS } from "#/test/bench/tenants/put-cost.ts";
import { costTable, floodTable } from "#/test/bench/tenants/tables.ts";

const verdicts = { checkFigure: vi.fn() };
const cells = (table: string, text: string): string[][] =>
  table
    .split("\n")
    .filter((line) => line.includes(text))
    .map((line) =>
      line
        .split("|")
        .slice(1, -1)
        .map((cell) => cell.trim()),
    );

test("a p99 under a flood is compared with the same server's p99 alone, and only the server with limits can miss", () => {
  const p99Ms = { [ALONE]: [4, 2], puts: [40, 3], lists: [40, 5] };
  const servers = ["etcd", WITH_LIMITS];
  const samples = Object.entries(p99Ms).flatMap(([step, values]) =>
    servers.map((server, index) => ({ round: 1, server, step, figures: { updateP99Ms: values[index]! } })),
  );
  expect(cells(floodTable(samples, servers, verdicts), "p99 alone").map((row) => row.slice(2, 4))).toEqual([
    ["10.00", "1.50"],
    ["10.00", "2.50 **missed**"],
  ]);
});

test("the CPU time under a policy is compared with that without one, and that with the earlier build", () => {
  const cpuMicros = { earlier: 50, [NO_POLICY]: 40, [QUOTAS]: 44, [AUDITED]: 44 };
  const samples = Object.entries(cpuMicros).map(([server, value]) => ({
    round: 1,
    server,
    step: "put",
    figures: { cpuMicros: value, perSecond: 1 },
  }));
  expect(cells(costTable(samples, Object.keys(cpuMicros), verdicts), "at most").map((row) => row.slice(3, 5))).toEqual([
    ["earlier", "0.800"],
    [NO_POLICY, "1.100 **missed**"],
    [NO_POLICY, "1.100"],
  ]);
});
