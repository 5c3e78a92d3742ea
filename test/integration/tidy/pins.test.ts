import { execFileSync } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { expect, test } from "vitest";
import { parse } from "yaml";
import { NODE_VERSION } from "#/tools/build/pinned-node.ts";
import { PINS } from "#/tools/pins.ts";

const files = execFileSync("git", ["ls-files", "-co", "--exclude-standard"], { encoding: "utf8" })
  .split("\n")
  .filter((path) => existsSync(path));

const ECOSYSTEMS = {
  "package.json": "npm",
  "go.mod": "gomod",
  "pom.xml": "maven",
  "Cargo.toml": "cargo",
  "requirements.txt": "pip",
  Dockerfile: "docker",
};
/** The nightly run watches the first, and the second names no version. */
const NOT_FOR_DEPENDABOT = ["tools/node/package.json", "tools/kubeadm/Dockerfile"];

/** A version after a module, a package or an image, as the value of a constant or a setting, or as a shell's default. */
const PIN =
  /(?:\w@v?|[a-z]==?|[a-z]:v|plugin:|:-v|release: v|const [A-Z_\d]+(?:: string)? = "v?|": "v|\("v)(\d+\.\d+\.\d+)(?![.\d])/g;
const pinsIn = (text) => Array.from(text.matchAll(PIN), ([, version]) => version);
/** Returns each pinned version in the files that match, with its file. */
const pinsOf = (pattern) =>
  files
    .filter((path) => pattern.test(path))
    .flatMap((path) => pinsIn(readFileSync(path, "utf8").replaceAll(/uses: \S+/g, "")).map((pin) => [path, pin]));

test("Dependabot watches every manifest", () => {
  const watched = parse(readFileSync(".github/dependabot.yml", "utf8")).updates.flatMap((update) =>
    (update.directories ?? [update.directory]).map((folder) => `${update["package-ecosystem"]} ${folder}`),
  );
  const unwatched = files
    .filter((path) => Object.hasOwn(ECOSYSTEMS, basename(path)) && !NOT_FOR_DEPENDABOT.includes(path))
    .filter((path) => !watched.includes(`${ECOSYSTEMS[basename(path)]} ${join("/", dirname(path))}`));
  expect(unwatched).toEqual([]);
});

test("the tools and the tests' programs take their versions from tools/pins.ts", () => {
  expect(pinsOf(/^(tools|test)\/(?!.*\.test\.ts$).*\.ts$/)).toEqual([]);
});

test("a script, a Dockerfile, a workflow or an example repeats only versions that are watched", () => {
  const watched = [NODE_VERSION, ...Object.values(PINS).map(({ version }) => version)];
  const repeated = pinsOf(
    /\.sh$|Dockerfile$|^\.ci\/|^\.github\/workflows\/|^charts\/kvorum\/examples\/|^test\/e2e\/.*\.yaml$/,
  );
  expect(repeated).toContainEqual(["Dockerfile", PINS.etcdctl.version]);
  expect(repeated.filter(([, version]) => !watched.includes(version))).toEqual([]);
});

test.each([
  '"example.com/module@v1.2.3"',
  '"package@1.2.3"',
  '"package=1.2.3"',
  '"package==1.2.3"',
  'const SOME_VERSION = "1.2.3";',
  '"1.2": "v1.2.3",',
  'select("v1.2.3")',
  "ARG IMAGE=example.com/image:v1.2.3",
  "VERSION=${VERSION:-v1.2.3}",
])("the search finds the pin in %s", (text) => {
  expect(pinsIn(text)).toEqual(["1.2.3"]);
});
