import type { NodeAffinity } from "../../types/cluster-spec/node-affinity-schema.ts";
import type { PodAffinity } from "../../types/cluster-spec/pod-affinity-schema.ts";
import type { EtcdClusterSpec } from "../../types/cluster/etcd-cluster-spec.ts";

type Scheduling = EtcdClusterSpec["scheduling"];
type Labels = Readonly<Record<string, string>>;

interface Requirement {
  readonly key: string;
  readonly operator: string;
  readonly values?: readonly string[];
}

/** What the scheduler knows of a node. */
export interface SiteNode {
  readonly name: string;
  readonly labels: Labels;
  readonly taints: readonly { readonly key: string; readonly value?: string; readonly effect: string }[];
}

/** The nodes of the standby's Kubernetes, and the labels of each pod in its namespace. */
export interface Placement {
  readonly nodes: readonly SiteNode[];
  readonly pods: readonly Labels[];
}

/** Lists the constraints that would leave a member pending, under the names that `withoutSettings` takes. */
export function unmetConstraints({ scheduling, replicas }: EtcdClusterSpec, site: Placement): readonly string[] {
  const { nodeSelector, nodeAffinity, podAntiAffinity, additionalPodAffinity, topologySpread = [] } = scheduling;
  const unmet: string[] = [];
  let nodes = site.nodes.filter((node) => isTolerated(scheduling, node));
  const narrow = (field: string, isMatch: (node: SiteNode) => boolean): void => {
    if (nodes.some(isMatch)) nodes = nodes.filter(isMatch);
    else unmet.push(field);
  };
  if (nodeSelector) narrow("nodeSelector", ({ labels }) => hasLabels(labels, nodeSelector));
  if (nodeAffinity) narrow("nodeAffinity", (node) => hasAffinity(nodeAffinity, node));
  for (const { topologyKey, whenUnsatisfiable, minDomains = 1, maxSkew } of topologySpread) {
    const domains = new Set(nodes.flatMap(({ labels }) => labels[topologyKey] ?? [])).size;
    const fits = whenUnsatisfiable === "ScheduleAnyway" || domains >= minDomains || domains * maxSkew >= replicas;
    if (!fits) unmet.push(`topologySpread ${topologyKey}`);
  }
  if (podAntiAffinity === "Required" && nodes.length < replicas) unmet.push("podAntiAffinity");
  if (additionalPodAffinity && !hasPods(additionalPodAffinity, site.pods)) unmet.push("additionalPodAffinity");
  return unmet.map((field) => `scheduling.${field}`);
}

function isTolerated({ tolerations = [] }: Scheduling, { taints }: SiteNode): boolean {
  return taints.every(
    (taint) =>
      taint.effect === "PreferNoSchedule" ||
      tolerations.some(
        ({ key, operator, value = "", effect = taint.effect }) =>
          effect === taint.effect &&
          (!key || key === taint.key) &&
          (operator === "Exists" || value === (taint.value ?? "")),
      ),
  );
}

function hasAffinity(affinity: NodeAffinity, { name, labels }: SiteNode): boolean {
  const terms = affinity.requiredDuringSchedulingIgnoredDuringExecution?.nodeSelectorTerms ?? [{}];
  return terms.some(
    ({ matchExpressions, matchFields }) =>
      meetsAll(labels, matchExpressions) && meetsAll({ "metadata.name": name }, matchFields),
  );
}

/** The pods of other namespaces are not known, so a term that names one counts as unmet. */
function hasPods(affinity: PodAffinity, pods: readonly Labels[]): boolean {
  return (affinity.requiredDuringSchedulingIgnoredDuringExecution ?? []).every(
    ({ labelSelector: selector, namespaces, namespaceSelector }) =>
      selector &&
      !namespaces &&
      !namespaceSelector &&
      pods.some((labels) => hasLabels(labels, selector.matchLabels) && meetsAll(labels, selector.matchExpressions)),
  );
}

function hasLabels(labels: Labels, wanted: Labels = {}): boolean {
  return Object.entries(wanted).every(([key, value]) => labels[key] === value);
}

function meetsAll(labels: Labels, requirements: readonly Requirement[] = []): boolean {
  return requirements.every(({ key, operator, values = [] }) => {
    const value = labels[key];
    const isListed = value !== undefined && values.includes(value);
    const results: Readonly<Record<string, boolean>> = {
      In: isListed,
      NotIn: !isListed,
      Exists: value !== undefined,
      DoesNotExist: value === undefined,
      Gt: Number(value) > Number(values[0]),
      Lt: Number(value) < Number(values[0]),
    };
    return results[operator] === true;
  });
}
