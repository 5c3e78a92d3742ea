import { PINS } from "../pins.ts";
import { sbom, type Spdx } from "./sbom.ts";
import type { Runtime } from "./release-image.ts";

/**
 * Returns the SBOM of one image in SPDX format. It lists the native modules, etcdctl, and the bundled packages and the
 * Node.js and glibc versions that the image reported.
 */
export function imageSbom({ architecture, node, glibc, bundled }: Runtime): string {
  const npm = sbom(bundled);
  const added = [
    { name: "node", versionInfo: node, licenseDeclared: "MIT", product: "nodejs:node.js" },
    { name: "glibc", versionInfo: glibc, licenseDeclared: "LGPL-2.1-or-later", product: "gnu:glibc" },
    { name: "etcdctl", versionInfo: PINS.etcdctl.version, licenseDeclared: "Apache-2.0", product: "etcd:etcd" },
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
  const combined: Spdx = {
    ...npm,
    name: `${npm.name} linux/${architecture}`,
    packages: [...npm.packages, ...added],
    relationships: [...npm.relationships, ...relationships],
  };
  return `${JSON.stringify(combined, undefined, 2)}\n`;
}
