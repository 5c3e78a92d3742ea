import { readFileSync } from "node:fs";
import { join } from "node:path";
import { parse } from "yaml";
import { repositoryRoot } from "#/tools/repository-root.ts";

interface Rule {
  readonly apiGroups: readonly string[];
  readonly resources: readonly string[];
  readonly verbs: readonly string[];
}

const HELPERS = readFileSync(join(repositoryRoot, "charts/kvorum/templates/_helpers.tpl"), "utf8");

/**
 * The permissions that the chart's Role grants in a watched namespace, each in the format `patch
 * kvorum.io/etcdclusters/status`.
 */
export const CHART_ROLE = grantsAfter('define "kvorum.rules"');
/** The permissions that `rbac.readNodes` adds. */
export const NODE_ROLE = grantsAfter('define "kvorum.nodeRules"');
const ALL_PERMISSIONS = new Set([...CHART_ROLE, ...NODE_ROLE, ...grantsAfter("certManager")]);

/** Throws if the operator has made a call that the chart's Role does not allow. */
export function requireChartRole(calls: Iterable<string>): void {
  const denied = [...new Set(calls)].filter((call) => !ALL_PERMISSIONS.has(call));
  if (denied.length > 0)
    throw new Error(`the chart's Role does not allow ${denied.join(", ")}: add it to kvorum.rules in _helpers.tpl`);
}

/**
 * Returns the permissions that one block of RBAC rules in `_helpers.tpl` grants. The block starts after the first line
 * that contains `marker`, and ends at the next template action.
 */
function grantsAfter(marker: string): readonly string[] {
  const start = HELPERS.indexOf("\n", HELPERS.indexOf(marker));
  const rules = parse(HELPERS.slice(start, HELPERS.indexOf("{{", start))) as readonly Rule[];
  return rules.flatMap(({ apiGroups, resources, verbs }) =>
    apiGroups.flatMap((group) =>
      resources.flatMap((resource) => verbs.map((verb) => `${verb} ${group === "" ? "core" : group}/${resource}`)),
    ),
  );
}
