import type { volumeKind } from "./kinds.ts";

type StoredVolume = NonNullable<(typeof volumeKind)["objects"]>;

interface Requirement {
  readonly key: string;
  readonly operator: string;
  readonly values?: readonly string[];
}

interface Term {
  readonly matchFields?: readonly Requirement[];
  readonly matchExpressions?: readonly Requirement[];
}

/** Identifies one node: by the value of a label, or else by its name. */
export interface NodeReference {
  readonly label?: string;
  readonly value: string;
}

/** The only node, and the only zone, from which a PersistentVolume can be used. */
export interface VolumeAffinity {
  readonly node?: NodeReference;
  readonly zone?: string;
}

/** The label with a node's hostname, which may differ from its name. */
export const HOSTNAME_LABEL = "kubernetes.io/hostname";
/** The label with a node's zone. */
export const ZONE_LABEL = "topology.kubernetes.io/zone";

/**
 * The labels that are known to identify a single node. Any other label may stand for a rack or a zone, which can be
 * without nodes for a time and keep its volumes.
 */
const NODE_LABELS: ReadonlySet<string> = new Set([
  HOSTNAME_LABEL,
  "directpv.min.io/node",
  "linbit.com/hostname",
  "openebs.io/nodeid",
  "openebs.io/nodename",
  "topology.hostpath.csi/node",
  "topology.localdisk.csi.acstor.io/node",
  "topology.topolvm.cybozu.com/node",
  "topology.topolvm.io/node",
]);

/** Reads a volume's node affinity. A volume that can be used from several nodes is tied to none of them. */
export function volumeAffinity({ spec }: Pick<StoredVolume, "spec">): VolumeAffinity {
  const terms = spec?.nodeAffinity?.required?.nodeSelectorTerms ?? [];
  const node = commonToAll(terms.map(nodeOfTerm));
  const zone = commonToAll(terms.map((term) => onlyValue(term.matchExpressions, (key) => key.endsWith("/zone"))));
  return { ...(node && { node }), ...(zone && { zone: zone.value }) };
}

function nodeOfTerm({ matchFields, matchExpressions }: Term): NodeReference | undefined {
  const name = onlyValue(matchFields, (key) => key === "metadata.name");
  return name ? { value: name.value } : onlyValue(matchExpressions, (key) => NODE_LABELS.has(key));
}

/** Finds a requirement that allows exactly one value for a matching key. */
function onlyValue(
  requirements: readonly Requirement[] | undefined,
  matches: (key: string) => boolean,
): Required<NodeReference> | undefined {
  const found = requirements?.find(
    ({ key, operator, values }) => matches(key) && operator === "In" && values?.length === 1,
  );
  const value = found?.values?.[0];
  return found && value !== undefined ? { label: found.key, value } : undefined;
}

/** The terms of an affinity are alternatives, so only a restriction that all of them share holds for the volume. */
function commonToAll(references: readonly (NodeReference | undefined)[]): NodeReference | undefined {
  const [first] = references;
  return references.every((other) => other?.label === first?.label && other?.value === first?.value)
    ? first
    : undefined;
}
