import { existsSync, globSync, readdirSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { BUNDLED_PACKAGES_FILE } from "#/tools/build/bundled-packages.ts";
import { LICENSES_FILE } from "#/tools/build/third-party-licenses.ts";
import { NODE_VERSION } from "#/tools/build/pinned-node.ts";
import {
  expectDevToWork,
  packKvorum,
  installInNewProject,
  runInShell,
} from "#/test/support/members/installed-kvorum.ts";

const MAX_FILES = 1000;
const MAX_BYTES = 60e6;

function expectToBeSmall(installed: string): void {
  const files = readdirSync(installed, { recursive: true, withFileTypes: true }).filter((entry) => entry.isFile());
  const bytes = files.reduce((sum, { parentPath, name }) => sum + statSync(join(parentPath, name)).size, 0);
  expect(files.length).toBeLessThan(MAX_FILES);
  expect(bytes).toBeLessThan(MAX_BYTES);
}

/** Checks the licenses against the source maps, which name the bundled modules independently of the list. */
function expectLicenses(installed: string): void {
  const read = (path: string) => readFileSync(join(installed, "dist", path), "utf8");
  const ids: string[] = JSON.parse(read(BUNDLED_PACKAGES_FILE));
  const mapped = globSync("lib/**/*.map", { cwd: join(installed, "dist") })
    .flatMap((path) => JSON.parse(read(path)).sources)
    .filter((source) => source.includes("node_modules/"))
    .map((source) => /^(?:@[^/]+\/)?[^/]+/.exec(source.split("node_modules/").at(-1))![0]);
  expect(mapped).toEqual(expect.arrayContaining(["@aws-sdk/client-s3", "@azure/identity", "age-encryption", "yaml"]));
  expect(ids.map((id) => id.slice(0, id.lastIndexOf("@")))).toEqual(expect.arrayContaining([...new Set(mapped)]));

  const [, ...parts] = read(LICENSES_FILE).split(/^={120}\n/m);
  expect(parts.filter((_, index) => index % 2 === 0).map((heading) => heading.split("\n")[0])).toEqual(ids);
  const grant = /permission|redistribution|Apache License|public domain/i;
  expect(ids.filter((_, index) => !grant.test(parts[2 * index + 1]!))).toEqual([]);
  for (const path of ["LICENSE", "node_modules/leveldown/LICENSE", "node_modules/@node-rs/crc32/LICENSE"])
    expect(existsSync(join(installed, path)), path).toBe(true);
}

test("the tarball installs outside the checkout, and its commands run on the pinned Node", async () => {
  // Without install scripts, the first command has to fetch Node.
  const { folder, warnings } = await installInNewProject(await packKvorum(), "--ignore-scripts");
  const output = async (line: string) => (await runInShell(line, folder)).stdout;
  const installed = join(folder, "node_modules/kvorum");
  expect(warnings).not.toContain("EBADENGINE");
  // No command has fetched Node yet.
  expectToBeSmall(installed);
  expectLicenses(installed);

  expect(readdirSync(join(folder, "node_modules/.bin"))).toEqual(["kubectl-kvorum", "kvorum", "kvorum-operator"]);
  expect(await output("npm run --silent which")).toBe(await output("command -v node"));

  const packagedFiles = [
    "charts/kvorum/Chart.yaml",
    "charts/kvorum/examples/cluster.yaml",
    "crds/kvorum.io_etcdclusters.yaml",
  ];
  expect([...packagedFiles, "test", "server", "operator"].filter((path) => existsSync(join(installed, path)))).toEqual(
    packagedFiles,
  );

  const version = await output("npx kvorum etcd --version");
  expect(version).toContain(`Node.js v${NODE_VERSION}`);
  expect(await output("node_modules/kvorum/dist/bin/etcd --version")).toBe(version);
  expect(await output("npx kvorum etcdutl version")).toContain("etcdutl version: 3.7");
  expect(await output("npx kubectl-kvorum --help")).toContain("Usage: kubectl kvorum");
  expect(await output("npx kvorum-operator --help")).toContain("Usage: kvorum-operator");
  expect(await output("npx kvorum demo --help")).toContain("Usage: kvorum demo");
  await expectDevToWork([join(folder, "node_modules/.bin/kvorum")]);

  // The demo cannot load an image into this Kubernetes cluster, so it fails. It collects the image's files before it
  // fails, which lets the test inspect them.
  const fakes =
    "mkdir fakes; ln -s /bin/true fakes/kubectl; ln -s /bin/true fakes/helm; PATH=$PWD/fakes:$PATH XDG_CACHE_HOME=$PWD/cache";
  await expect(output(`${fakes} node_modules/.bin/kvorum demo --context far`)).rejects.toThrow(
    "docker build --tag REF",
  );
  const context = join(folder, "cache/kvorum/demo-image");
  expect(readFileSync(join(context, "dist/bin/etcd"), "utf8")).toMatch(/^#!\/usr\/bin\/env -S node /);
  const inImage = await runInShell(`'${process.execPath}' dist/lib/server/start-etcd.js --version`, context);
  expect(inImage.stdout).toBe(version);
}, 900_000);
