import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { repositoryRoot } from "#/tools/repository-root.ts";
import { LAST_RELEASE } from "#/test/integration/promises/releases.ts";
import { BareApiServer, type KubectlResult } from "#/test/support/kubernetes/bare-api-server.ts";
import { Verdicts } from "#/test/support/harness/verdicts.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";
import { CHART, helm, NAMESPACE } from "./helm.ts";

/**
 * The suite installs the last release's chart from git into a real API server, stores its examples, and upgrades with
 * `--reuse-values`. It needs the repository's history.
 */

const verdicts = new Verdicts();
await verdicts.conclude(async () => {
  const server = await BareApiServer.start();
  const folder = mkdtempSync(join(tmpdir(), "kvorum-chart-"));
  try {
    const archive = join(folder, "chart.tar");
    execFileSync("git", ["archive", `--output=${archive}`, `${LAST_RELEASE.commit}:charts/kvorum`], {
      cwd: repositoryRoot,
    });
    execFileSync("tar", ["-xf", archive, "-C", folder]);
    rmSync(archive);
    await upgradeFrom(server, folder);
  } finally {
    await server.stop();
    rmSync(folder, { recursive: true, force: true });
  }
});

async function upgradeFrom(server: BareApiServer, chart: string): Promise<void> {
  const checkSucceeded = (description: string, { isDone, text }: KubectlResult): boolean =>
    verdicts.check(isDone, `${description}${isDone ? "" : `: ${text}`}`);
  const targetFlags = [`--kubeconfig=${server.kubeconfig}`, `--namespace=${NAMESPACE}`];
  checkSucceeded(
    "the last release's chart is installed",
    helm("install", "kvorum", chart, "--create-namespace", ...targetFlags),
  );
  await waitUntil("the API server serves its CRDs", () => server.kubectl(["get", "kvorum"]).isDone || undefined);
  checkSucceeded("its examples are stored", server.kubectl(["apply", "-f", join(chart, "examples")]));

  const upgrade = helm("upgrade", "kvorum", CHART, "--reuse-values", ...targetFlags);
  checkSucceeded("helm upgrade --reuse-values succeeds", upgrade);
  const user = `--as=system:serviceaccount:${NAMESPACE}:kvorum`;
  const mayListAll = server.kubectl(["auth", "can-i", "list", "etcdclusters", "--all-namespaces", user]).isDone;
  verdicts.check(!mayListAll, "the operator keeps its namespaces");
  const isWarned = upgrade.text.includes("can read every Secret");
  verdicts.check(!isWarned, "the notes do not warn that it can read every Secret");
  const stored = server.kubectl(["get", "kvorum", "--output=json"]).text;
  checkSucceeded(
    "the stored objects are valid as new ones",
    server.kubectl(["create", "--dry-run=server", "-f", "-"], asNew(stored)),
  );
}

/**
 * Renames the objects so that they can be created as new ones. An update would skip the validation of unchanged fields.
 */
function asNew(list: string): string {
  const { items } = JSON.parse(list) as { readonly items: readonly { readonly metadata: { readonly name: string } }[] };
  const renamed = items.map((item) => ({ ...item, metadata: { name: `${item.metadata.name}-new` } }));
  return JSON.stringify({ apiVersion: "v1", kind: "List", items: renamed });
}
