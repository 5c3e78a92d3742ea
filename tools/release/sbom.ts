import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { BUNDLED_PACKAGES_FILE } from "../build/bundled-packages.ts";
import { productionPackages } from "./production-packages.ts";
import { repositoryRoot } from "../repository-root.ts";

const MAX_SBOM_BYTES = 64 << 20;

/** The parts of an SPDX document that are read or changed here. */
export interface Spdx {
  readonly name: string;
  readonly creationInfo: { readonly created: string };
  readonly documentDescribes: readonly [string];
  readonly packages: readonly { readonly SPDXID: string; readonly name: string; readonly versionInfo: string }[];
  readonly relationships: readonly Relationship[];
}

interface Relationship {
  readonly spdxElementId: string;
  readonly relatedSpdxElement: string;
  readonly relationshipType: string;
}

/**
 * Returns the SBOM of a build's npm packages: the bundled ones, each given as `name@version`, and those that are
 * installed beside it. It filters the packages itself, because npm counts the bundled ones as development tools.
 */
export function sbom(bundled: readonly string[]): Spdx {
  const options = { cwd: repositoryRoot, encoding: "utf8", maxBuffer: MAX_SBOM_BYTES } as const;
  const flags = ["--package-lock-only", "--sbom-format=spdx", "--include=dev", "--include=optional"];
  const all = JSON.parse(execFileSync("npm", ["sbom", ...flags], options)) as Spdx;
  const locked = productionPackages(readFileSync(join(repositoryRoot, "package-lock.json"), "utf8"));
  const [root] = all.documentDescribes;
  const shipped = new Set([...bundled, ...locked.map(({ name, version }) => `${name}@${version}`)]);
  const packages = all.packages.filter(
    ({ SPDXID, name, versionInfo }) => SPDXID === root || shipped.has(`${name}@${versionInfo}`),
  );
  const contained = bundled.map((id): Relationship => {
    const found = packages.find(({ name, versionInfo }) => `${name}@${versionInfo}` === id);
    if (found === undefined)
      throw new Error(`the build contains ${id}, which is not in package-lock.json: run "npm ci", and build again`);
    return { spdxElementId: root, relatedSpdxElement: found.SPDXID, relationshipType: "CONTAINS" };
  });
  const ids = new Set(["SPDXRef-DOCUMENT", ...packages.map(({ SPDXID }) => SPDXID)]);
  return {
    ...all,
    // SPDX timestamps must not have fractional seconds.
    creationInfo: { ...all.creationInfo, created: all.creationInfo.created.replace(/\.\d+Z$/, "Z") },
    packages,
    relationships: [
      ...all.relationships.filter(
        ({ spdxElementId, relatedSpdxElement, relationshipType }) =>
          ids.has(spdxElementId) && ids.has(relatedSpdxElement) && relationshipType !== "DEV_DEPENDENCY_OF",
      ),
      ...contained,
    ],
  };
}

// `npm run verify -- sbom` prints the SBOM of this checkout's build, and builds first if a source has changed.
if (process.argv[1] === import.meta.filename) {
  execFileSync(process.execPath, [join(repositoryRoot, "tools/set-up.ts"), "--build"], { stdio: "inherit" });
  const bundled = JSON.parse(readFileSync(join(repositoryRoot, "dist", BUNDLED_PACKAGES_FILE), "utf8")) as string[];
  console.log(JSON.stringify(sbom(bundled), undefined, 2));
}
