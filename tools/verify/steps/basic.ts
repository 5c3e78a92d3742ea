import { node, search, step, testFiles, unitFiles, type Step } from "../step.ts";
import { listSearches } from "../test-files.ts";

/** The build, and the tests that need no other server. */
export const BASIC_STEPS: readonly Step[] = [
  { ...step("build", "Builds dist, if a source is newer", [], node("tools/set-up.ts", "--build")), isSetUp: true },
  {
    ...step(
      "programs",
      "Fetches the programs of etcd and Kubernetes",
      ["etcd", "Kubernetes"],
      node("tools/programs/fetch-programs.ts"),
    ),
    isSetUp: true,
  },
  step("unit", "Unit, property and short simulation tests", [], {
    program: ["npm", "test", "--silent"],
    args: [],
  }),
  step("searches", "The searches of unit with all their seeds", [], unitFiles(...listSearches())),
  step("check", "Types, lint, format, layers and tidiness", ["git"], {
    program: ["npm", "run", "--silent", "check"],
    args: [],
    filters: ["test/integration/tidy/"],
  }),
  step(
    "long-simulations",
    "Simulations of whole clusters and of the whole operator",
    [],
    testFiles("test/simulation/"),
  ),
  step("random-seeds", "The unit tests with new seeds", [], search(unitFiles("test/unit/"))),
  step(
    "sim",
    "Clusters on virtual time, with crashes and partitions",
    [],
    search(node("tools/verify/sim.ts", "--seeds", "50")),
  ),
  step(
    "sim-standby",
    "Simulated switchovers, with crashes and cuts",
    [],
    search(node("tools/verify/sim.ts", "--standby", "--seeds", "25")),
  ),
  step("archive-windows", "Random gaps in an archive", [], search(unitFiles("archive-windows"))),
  step(
    "models",
    "Every state of the models of early commit and leases",
    ["spin", "gcc"],
    node("test/external/server/consensus/models/run.ts"),
  ),
  step("mutants", "A test fails for each listed bug", ["Linux"], node("test/simulation/mutants/run.ts")),
  step(
    "site",
    "The site's links, search, phone layout and themes",
    ["Chromium"],
    node("test/external/docs/site/run.ts"),
  ),
  step(
    "workflows",
    "The GitHub workflows, with actionlint and shellcheck",
    ["Go"],
    node("tools/verify/lint-workflows.ts"),
  ),
];
