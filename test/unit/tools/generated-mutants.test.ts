import { expect, test } from "vitest";
import { drawSample, mutantsOf, overlap } from "#/test/simulation/mutants/generated/draw-sample.ts";
import { findSites } from "#/test/simulation/mutants/generated/find-sites.ts";
import { Judge } from "#/test/simulation/mutants/generated/judge.ts";
import { probeEdits } from "#/test/simulation/mutants/generated/probe-edits.ts";
import { applyEdits } from "#/test/simulation/mutants/source-copy.ts";

const FILE = "server/consensus/raft/a.ts";

function mutated(body) {
  const [head, source] = ["async function f() { ", `async function f() { ${body} }`];
  return mutantsOf(findSites(FILE, source)).map(({ site, replace }) =>
    applyEdits(source, [{ ...site, replace }]).slice(head.length, -2),
  );
}

test.each([
  ["return a < b;", ["return a <= b;"]],
  ["return a === b;", ["return !(a === b);"]],
  ["return a && b;", ["return (a);", "return (b);"]],
  ["return g(true, { sync: false });", ["return g(false, { sync: false });", "return g(true, { sync: true });"]],
  ["if (a) throw e;", ["if (!(a)) throw e;", "if (a) ;"]],
  ["a = 1;", [";"]],
  ["await g();", [";", "(g());"]],
])("the mutants of `%s` are %j", (body, expected) => {
  expect(mutated(body)).toEqual(expected);
});

test.each([
  'if (a > b) this.#logger.warn("slow", { late: a > 1 });',
  "metrics.puts.inc();",
  'assert(a < b, "sorted");',
  "return `it has ${a > 1 ? a : b} keys`;",
  'return a ? "no key" : "";',
])("`%s` has no mutant", (body) => {
  expect(mutated(body)).toEqual([]);
});

test("probes leave the result unchanged, and report only the sites that run", () => {
  const source = "const f = (a, b) => { if (a < 0 && b) throw a; else b ||= [a].map((c) => c > 0); return b; };";
  const sites = findSites(FILE, source);
  const probed = applyEdits(
    source,
    probeEdits(sites).filter(({ replace }) => !replace.includes("import")),
  );
  const reached = new Set();
  // oxlint-disable-next-line no-implied-eval
  const result = new Function("$hit", `${probed} return f(1);`)((index) => reached.add(sites[index]));
  expect(result).toEqual([true]);
  expect(sites.filter((site) => !reached.has(site)).map(({ text }) => text)).toEqual(["throw a;"]);
});

const manyMutants = (count, prefix = "") =>
  mutantsOf(
    findSites(FILE, `function f() {${prefix}${Array.from({ length: count }, (_, n) => `await g${n}();`).join("")}}`),
  );

const ids = (mutants, seed) => drawSample(mutants, 20, seed).map(({ id }) => id);

test("a sample depends on its seed, has no overlaps, and survives a change elsewhere", () => {
  const sample = drawSample(manyMutants(40), 20, 1);
  expect(sample.filter((a) => sample.some((b) => a !== b && overlap(a.site, b.site)))).toEqual([]);
  expect(ids(manyMutants(40), 2)).not.toEqual(ids(manyMutants(40), 1));
  expect(ids(manyMutants(40, "const moved = 1;"), 1)).toEqual(ids(manyMutants(40), 1));
});

test("among mutants that are planted together, exactly those count as caught that reliably fail a test alone", async () => {
  const mutants = drawSample(manyMutants(12), 12, 1);
  const sites = mutants.map(({ site }) => site);
  const [early, late, endless, first, second] = [1, 9, 4, 6, 7].map((index) => sites[index].start);
  let planted = [];
  let flakyRuns = 0;
  const failures = {
    a: () => planted.includes(early),
    b: () => planted.includes(first) && planted.includes(second),
    c: () => planted.includes(late),
    broken: () => true,
    flaky: () => flakyRuns++ === 0,
  };
  const copy = {
    root: "/",
    withEdits(edits, work) {
      planted = edits.map(({ start }) => start);
      return work();
    },
    vitest(args) {
      if (args.includes("c") && planted.includes(endless)) return { exit: "SIGKILL" };
      const failed = args.find((name) => failures[name]?.());
      const testResults = failed ? [{ name: `/${failed}`, status: "failed", assertionResults: [] }] : [];
      return { exit: failed ? 1 : 0, report: { testResults } };
    },
  };
  async function caughtBy(names, candidates = mutants) {
    const tests = names.map((name) => ({ name, seconds: 1, sites: new Set(sites.map(({ id }) => id)) }));
    const judge = new Judge(tests, sites, () => {});
    await judge.tryAllTests([copy], candidates);
    return new Set(judge.caught.keys());
  }
  expect(await caughtBy(["a", "b", "c"])).toEqual(new Set([mutants[1], mutants[9], mutants[4]]));
  expect(await caughtBy(["broken"])).toEqual(new Set());
  expect(await caughtBy(["flaky"], [mutants[0]])).toEqual(new Set());
});
