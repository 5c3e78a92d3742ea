import { namespaceKind, nodeKind, podKind } from "../../kube/kinds.ts";
import type { KubeObject } from "../../kube/kube-object.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import type { Reference } from "../portable-settings.ts";
import type { Session } from "../session.ts";
import { ignoreForbidden } from "../status/stale-status.ts";
import type { Placement } from "./portable-scheduling.ts";
import { standbySettings, type StandbySite } from "./standby-settings.ts";

/** On an OpenShift namespace: the only user IDs that its pods may have. */
const UID_RANGE_ANNOTATION = "openshift.io/sa.scc.uid-range";

/** The standby's Kubernetes, and what the user may not read there. A setting that depends on that is copied. */
export interface SiteReading {
  readonly site: StandbySite;
  readonly unchecked: readonly string[];
}

/** Looks up everything that the primary's settings need in the standby's Kubernetes. */
export async function readStandbySite(session: Session, primary: EtcdCluster): Promise<SiteReading> {
  const unchecked: string[] = [];
  const missing = new Set<string>();
  for (const reference of referencesOf(primary)) {
    const isPresent = await exists(session, reference).catch(ignoreForbidden);
    if (isPresent === undefined) unchecked.push(describe(reference));
    if (isPresent === false) missing.add(describe(reference));
  }
  const placement = await readPlacement(session, primary).catch(ignoreForbidden);
  const site = {
    has: (reference: Reference) => !missing.has(describe(reference)),
    acceptsIds: await acceptsIds(session, primary),
    placement,
  };
  return { site, unchecked: [...unchecked, ...(placement ? [] : ["the nodes"])] };
}

/** Collects the objects that `standbySettings` asks about, so that only that function knows the fields. */
function referencesOf(primary: EtcdCluster): readonly Reference[] {
  const references: Reference[] = [];
  standbySettings(primary, { has: (asked) => references.push(asked) > 0, acceptsIds: true, placement: undefined });
  return references;
}

function describe({ kind, name, key }: Reference): string {
  return `${key === undefined ? "" : `the key ${key} of `}the ${kind.kind} ${name}`;
}

async function exists(session: Session, { kind, name, key }: Reference): Promise<boolean> {
  const found: (KubeObject & { readonly data?: object }) | undefined = await session.client.find(
    kind,
    session.key(name),
  );
  return found !== undefined && (key === undefined || Object.hasOwn(found.data ?? {}, key));
}

async function readPlacement(session: Session, { spec }: EtcdCluster): Promise<Placement> {
  const { items } = await session.client.list(nodeKind);
  const pods = spec.scheduling.additionalPodAffinity ? await session.list(podKind) : [];
  return {
    nodes: items.map(({ metadata: { name, labels = {} }, spec: node }) => ({
      name,
      labels,
      taints: node?.taints ?? [],
    })),
    pods: pods.map(({ metadata }) => metadata.labels ?? {}),
  };
}

async function acceptsIds(session: Session, { spec }: EtcdCluster): Promise<boolean> {
  if (!spec.podSecurityContext) return true;
  const namespace = await session.client.find(namespaceKind, session.key(session.namespace)).catch(ignoreForbidden);
  const range = namespace?.metadata.annotations?.[UID_RANGE_ANNOTATION];
  if (range === undefined) return true;
  const [first = 0, count = 0] = range.split("/").map(Number);
  return Object.values(spec.podSecurityContext).every((id) => id >= first && id < first + count);
}
