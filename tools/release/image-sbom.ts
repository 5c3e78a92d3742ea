import { execFileSync } from "node:child_process";
import { repositoryRoot } from "../repository-root.ts";
import type { Runtime } from "./release-image.ts";

const SBOM_BYTES_MAX = 64 << 20;

/** The parts of an SPDX document that are added to. */
interface Spdx {
  readonly name: string;
  readonly documentDescribes: readonly [string];
  readonly packages: readonly object[];
  readonly relationships: readonly object[];
}

/** The SBOM of one image in SPDX: the packages of the lock file, and the Node.js and glibc that the image says it has. */
export function imageSbom({ architecture, node, glibc }: Runtime): string {
  const options = { cwd: repositoryRoot, encoding: "utf8", maxBuffer: SBOM_BYTES_MAX } as const;
  const npm = JSON.parse(execFileSync("npm", ["run", "--silent", "sbom"], options)) as Spdx;
  const added = [
    { name: "node", versionInfo: node, licenseDeclared: "MIT", product: "nodejs:node.js" },
    { name: "glibc", versionInfo: glibc, licenseDeclared: "LGPL-2.1-or-later", product: "gnu:glibc" },
  ].map(({ name, versionInfo, licenseDeclared, product }) => ({
    name,
    SPDXID: `SPDXRef-Runtime-${name}`,
    versionInfo,
    licenseDeclared,
    downloadLocation: "NOASSERTION",
    filesAnalyzed: false,
    externalRefs: [
      {
        referenceCategory: "SECURITY",
        referenceType: "cpe23Type",
        referenceLocator: `cpe:2.3:a:${product}:${versionInfo}:*:*:*:*:*:*:*`,
      },
    ],
  }));
  const relationships = added.map(({ SPDXID }) => ({
    spdxElementId: SPDXID,
    relatedSpdxElement: npm.documentDescribes[0],
    relationshipType: "RUNTIME_DEPENDENCY_OF",
  }));
  const sbom: Spdx = {
    ...npm,
    name: `${npm.name} linux/${architecture}`,
    packages: [...npm.packages, ...added],
    relationships: [...npm.relationships, ...relationships],
  };
  return `${JSON.stringify(sbom, undefined, 2)}\n`;
}
