import { readFileSync } from "node:fs";
import { join } from "node:path";
import { parse } from "yaml";
import { OPERATOR_VERSION } from "../../operator/config/version.ts";
import { KVORUM_VERSION } from "../../server/lib/base/versions.ts";
import { repositoryRoot } from "../repository-root.ts";

/** Returns the Kvorum version that each location in the checkout declares, keyed by location. */
export function declaredVersions(): Readonly<Record<string, string>> {
  const versionIn = (file: string): string => (JSON.parse(read(file)) as { readonly version: string }).version;
  const chart = parse(read("charts/kvorum/Chart.yaml")) as { readonly version: string; readonly appVersion: string };
  return {
    "package.json": versionIn("package.json"),
    "package-lock.json": versionIn("package-lock.json"),
    "Chart.yaml's version": chart.version,
    "Chart.yaml's appVersion": chart.appVersion,
    "server/lib/base/versions.ts": KVORUM_VERSION,
    "operator/config/version.ts": OPERATOR_VERSION,
  };
}

function read(file: string): string {
  return readFileSync(join(repositoryRoot, file), "utf8");
}
