import { execFileSync } from "node:child_process";
import { cpSync, readdirSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { parseDocument } from "yaml";
import { buildClientPackage } from "../build/client-package.ts";
import { fileSha256 } from "../downloads/file-sha256.ts";
import { kubernetesBinary } from "../kubernetes/binaries.ts";
import { repositoryRoot } from "../repository-root.ts";
import type { Release } from "./release.ts";

/** Writes the chart as kvorum-VERSION.tgz. Its default values point to the release's image and documentation. */
export function packChart({ image, repository, version }: Release, tempFolder: string, folder: string): void {
  const chart = join(tempFolder, "chart");
  cpSync(join(repositoryRoot, "charts/kvorum"), chart, { recursive: true });
  const values = parseDocument(readFileSync(join(chart, "values.yaml"), "utf8"));
  values.setIn(["image", "repository"], image);
  values.setIn(["prometheusRule", "docsUrl"], `https://github.com/${repository}/blob/v${version}/docs`);
  writeFileSync(join(chart, "values.yaml"), values.toString());
  execFileSync(kubernetesBinary("helm"), ["package", chart, "--destination", folder]);
}

/** Writes kvorum-client-VERSION.tgz, for `npm install` and `npm publish`. */
export function packClient(tempFolder: string, folder: string): void {
  const client = join(tempFolder, "client");
  buildClientPackage(client);
  execFileSync("npm", ["pack", "--loglevel=error", "--pack-destination", folder], { cwd: client });
}

/**
 * Writes the package with the server and the kubectl plugin as kvorum-npm-VERSION.tgz, because the chart has the name
 * that npm would choose. npm builds first, if a source has changed.
 */
export function packPrograms({ version }: Release, tempFolder: string, folder: string): void {
  execFileSync("npm", ["pack", "--loglevel=error", "--pack-destination", tempFolder], { cwd: repositoryRoot });
  renameSync(join(tempFolder, `kvorum-${version}.tgz`), join(folder, `kvorum-npm-${version}.tgz`));
}

/** Returns all CustomResourceDefinitions as one YAML stream. */
export function allCrds(): string {
  const folder = join(repositoryRoot, "crds");
  return readdirSync(folder)
    .toSorted()
    .map((file) => readFileSync(join(folder, file), "utf8"))
    .join("---\n");
}

/** Returns the checksums of all files in a folder, in the format that `sha256sum --check` reads. */
export function checksums(folder: string): string {
  return readdirSync(folder)
    .toSorted()
    .map((file) => `${fileSha256(join(folder, file))}  ${file}\n`)
    .join("");
}
