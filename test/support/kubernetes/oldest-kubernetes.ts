import { readFileSync } from "node:fs";
import { join } from "node:path";
import { repositoryRoot } from "#/tools/repository-root.ts";

const chart = readFileSync(join(repositoryRoot, "charts/kvorum/Chart.yaml"), "utf8");
const minVersion = /^kubeVersion: ">=(1\.\d+)\./m.exec(chart)?.[1];
if (minVersion === undefined) throw new Error('Chart.yaml needs a kubeVersion such as ">=1.29.0-0"');

/** The oldest minor version of Kubernetes on which Helm installs the chart. */
export const OLDEST_KUBERNETES: string = minVersion;
