import { expect, test } from "vitest";
import { FAULT_CLIENTS } from "#/tools/pictures/main-faults.ts";
import { storedRows } from "#/tools/pictures/stored-report.ts";
import { figureTable, RATIO } from "#/tools/sections/figure-table.ts";
import { readmeSection } from "#/tools/sections/readme-section.ts";

const cellsOf = (table) => table.split("\n")[2].slice(2, -2).split(" | ");
const TOTAL = { corner: "Phase", report: "control-plane", rows: { Total: { subject: "total" } } };
const CPU = { figure: "CPU time of the store, s" };

test("a table shows Kvorum's figure before etcd's, and a ratio with its range and without its verdict", () => {
  const { cells } = storedRows("control-plane").find(
    (row) => row.subject === "total" && row.cells["Figure"] === CPU.figure,
  );
  expect(cellsOf(figureTable({ ...TOTAL, columns: { CPU, Ratio: { ...CPU, ...RATIO } } }))).toEqual([
    "Total",
    `${cells["Kvorum"]} / ${cells["etcd"]}`,
    cells["Kvorum ÷ etcd"].replace(" **missed**", ""),
  ]);
});

test.each(Object.values(FAULT_CLIENTS))("a table of faults takes both servers' rows from the section %s", (section) => {
  const subject = "The leader's machine vanishes";
  const calls = (server) =>
    storedRows("faults").find(
      (row) => row.section === section && row.subject === subject && row.cells["Server"] === server,
    ).cells["failed calls"];
  const columns = { Calls: { figure: "failed calls" } };
  const table = figureTable({ corner: "Fault", report: "faults", section, rows: { Gone: { subject } }, columns });
  expect(cellsOf(table)).toEqual(["Gone", `${calls("Kvorum")} / ${calls("etcd")}`]);
});

test("a figure that a report has lost or renamed is an error", () => {
  expect(() => figureTable({ ...TOTAL, columns: { CPU, Lost: { figure: "CPU time" } } })).toThrow('"Lost"');
  expect(() => figureTable({ ...TOTAL, rows: { Sum: { subject: "sum" } }, columns: { CPU } })).toThrow('"Sum"');
});

test("a section of the README has links that work from the manual", () => {
  expect(readmeSection("Limits")).toContain("](../SECURITY.md#what-is-not-protected)");
  expect(readmeSection("Limits")).toContain("](server/replace-etcd.md)");
  expect(() => readmeSection("Limit")).toThrow("no heading");
});
