import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { productionPackages } from "./production-packages.ts";
import { repositoryRoot } from "./repository-root.ts";

const MAX_SBOM_BYTES = 64 << 20;

/** The parts of an SPDX document that are read or changed here. */
export interface Spdx {
  readonly name: string;
  readonly creationInfo: { readonly created: string };
  readonly documentDescribes: readonly [string];
  readonly packages: readonly { readonly SPDXID: string; readonly name: string; readonly versionInfo: string }[];
  readonly relationships: readonly { readonly spdxElementId: string; readonly relatedSpdxElement: string }[];
}

/**
 * `npm run suite -- sbom`: returns the SBOM of the image's npm packages. It filters the packages itself, because npm's
 * `--omit=dev` also drops production packages that a development tool depends on.
 */
export function sbom(): Spdx {
  const options = { cwd: repositoryRoot, encoding: "utf8", maxBuffer: MAX_SBOM_BYTES } as const;
  const flags = ["--package-lock-only", "--sbom-format=spdx", "--include=dev", "--include=optional"];
  const all = JSON.parse(execFileSync("npm", ["sbom", ...flags], options)) as Spdx;
  const locked = productionPackages(readFileSync(join(repositoryRoot, "package-lock.json"), "utf8"));
  const shipped = new Set(locked.map(({ name, version }) => `${name}@${version}`));
  const packages = all.packages.filter(
    ({ SPDXID, name, versionInfo }) => SPDXID === all.documentDescribes[0] || shipped.has(`${name}@${versionInfo}`),
  );
  const ids = new Set(["SPDXRef-DOCUMENT", ...packages.map(({ SPDXID }) => SPDXID)]);
  return {
    ...all,
    // SPDX timestamps must not have fractional seconds.
    creationInfo: { ...all.creationInfo, created: all.creationInfo.created.replace(/\.\d+Z$/, "Z") },
    packages,
    relationships: all.relationships.filter(
      (relationship) => ids.has(relationship.spdxElementId) && ids.has(relationship.relatedSpdxElement),
    ),
  };
}

if (process.argv[1] === import.meta.filename) console.log(JSON.stringify(sbom(), undefined, 2));
