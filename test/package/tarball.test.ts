import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { NODE_VERSION } from "../../tools/pinned-node.ts";
import { expectDevToWork, packKvorum, installInNewProject, runInShell } from "../support/installed-kvorum.ts";

test("the tarball installs outside the checkout, and its commands run on the pinned Node", async () => {
  // Without install scripts, the first command has to fetch Node.
  const { folder, warnings } = await installInNewProject(await packKvorum(), "--ignore-scripts");
  const output = async (line: string) => (await runInShell(line, folder)).stdout;
  const installed = join(folder, "node_modules/kvorum");
  expect(warnings).not.toContain("EBADENGINE");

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
