import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { KUBERNETES_MINOR, kubernetesBinary } from "#/tools/kubernetes/binaries.ts";
import { repositoryRoot } from "#/tools/repository-root.ts";
import type { KubectlResult } from "#/test/support/kubernetes/bare-api-server.ts";

export const CHART = join(repositoryRoot, "charts/kvorum");
export const NAMESPACE = "kvorum-system";
/** Without this flag, Helm assumes its own default Kubernetes version. */
export const KUBE_VERSION = `--kube-version=${KUBERNETES_MINOR}.0`;

/** Runs Helm. The returned text includes standard error only if Helm failed. */
export function helm(...args: readonly string[]): KubectlResult {
  const { status, stdout, stderr, error } = spawnSync(kubernetesBinary("helm"), args, { encoding: "utf8" });
  if (error) throw error;
  return { isDone: status === 0, text: status === 0 ? stdout : `${stdout}${stderr}` };
}

/**
 * Renders a chart. Each value is passed to `--set`, unless it begins with a dash, in which case it is passed as a flag.
 */
export function template(values: readonly string[], chart = CHART): KubectlResult {
  const flags = values.map((value) => (value.startsWith("-") ? value : `--set=${value}`));
  return helm("template", "kvorum", chart, `--namespace=${NAMESPACE}`, KUBE_VERSION, ...flags);
}
