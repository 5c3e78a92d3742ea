import { expect, test } from "vitest";
import { limitTable } from "#/operator/plugin/top/limit-table.ts";
import { limitsOfPrefix, limitUsage } from "#/operator/plugin/top/limit-usage.ts";

const metrics = (bytes: number, requests: number, refused: number): string => `
kvorum_tenant_bytes{prefix="/t/a/"} ${bytes}
kvorum_tenant_keys{prefix=""} 3
kvorum_tenant_limit{prefix="",limit="keys"} 100
kvorum_tenant_limit{prefix="/t/a/",limit="bytes"} 2048
kvorum_tenant_limit{user="shop\u001B",limit="requestsPerSecond"} 50
kvorum_tenant_requests_total{user="shop\u001B"} ${requests}
kvorum_tenant_refused_requests_total{limit="bytes",prefix="/t/a/"} ${refused}
`;
const scrapes = (atMs: number, ...texts: readonly string[]) => ({
  atMs,
  texts: new Map(texts.map((text, index) => [`x-${index}`, text])),
});
const EARLIER = scrapes(1000, metrics(0, 100, 0), metrics(0, 0, 0));
const LATEST = scrapes(3000, metrics(2048, 110, 1), metrics(1024, 25, 2));

test("each limit is shown beside its usage on the busiest member, the most used first", () => {
  expect(limitTable(limitUsage(LATEST, EARLIER), 3).split("\n")).toEqual([
    "TENANT          LIMIT               USED    MAXIMUM   SHARE   REFUSED",
    "/t/a/           bytes               2 KiB   2 KiB     100%    3",
    "user shop\\x1b   requestsPerSecond   12.5    50        25%     0",
    "(all keys)      keys                3       100       3%      0",
    "",
  ]);
});

test("without an earlier scrape, a rate is unknown", () => {
  expect(limitTable(limitUsage(LATEST, undefined), 3)).toMatch(/requestsPerSecond +- +50 +- +0\n$/);
});

test("the table says how many limits it leaves out", () => {
  expect(limitTable(limitUsage(LATEST, EARLIER), 1)).toContain("Showing 1 of 3 limits");
});

test.each([
  ["", ["/t/a/", undefined, ""]],
  ["/t/", ["/t/a/", ""]],
  ["/t/a/pods/", ["/t/a/", ""]],
  ["/u/", [""]],
])("--prefix %j selects the limits of %j", (selected, prefixes) => {
  const selection = limitsOfPrefix(limitUsage(LATEST, EARLIER), selected);
  expect(selection.map(({ prefix }) => prefix)).toEqual(prefixes);
});

const SHARED = `
kvorum_tenant_limit{prefix="/t/*",limit="watches"} 0
kvorum_tenant_limit{prefix="/t/a/",limit="keys"} 10
kvorum_tenant_limit{prefix="/t/b/",limit="watches"} 0
kvorum_tenant_refused_requests_total{prefix="/t/b/",limit="watches"} 1
`;

test.each([
  ["/t/", ["/t/b/", "/t/a/", "/t/*"]],
  ["/t/app", ["/t/*"]],
  ["/t/c/", ["/t/*"]],
  ["/t/a/x", ["/t/a/"]],
  ["/u/", []],
])("with shared limits, --prefix %j selects %j, and an unused limit of 0 comes last", (selected, prefixes) => {
  const selection = limitsOfPrefix(limitUsage(scrapes(0, SHARED), undefined), selected);
  expect(selection.map(({ prefix }) => prefix)).toEqual(prefixes);
});
