import { secretText } from "../../certificates/secret-data.ts";
import { keyText } from "../../kube/object-key.ts";
import { votersToKeep } from "../../plan/cluster/disruption.ts";
import { claimSettings } from "../../resources/member-claim.ts";
import type { OutsideAddress } from "../../resources/outside-addresses.ts";
import { isOfLife } from "../../resources/pod-template.ts";
import { restartBaseline } from "../../resources/restart-request.ts";
import { tlsModeOf } from "../../resources/tls-mode.ts";
import type { StatefulSetState } from "../../resources/stateful-set.ts";
import type { TemplateChange } from "../../resources/template-change.ts";
import { wantedObjects, type WantedPart } from "../../resources/wanted-objects.ts";
import type { TlsMode } from "../../types/tls-schema.ts";
import { hasCertificateFor } from "../../types/brought-secret.ts";
import type { EtcdCluster } from "../../types/etcd-cluster.ts";
import { lifeOf } from "../../types/cluster-life.ts";
import { ANNOTATIONS, LABELS, memberObjectName, PORTS } from "../../types/names.ts";
import { certificateData } from "../tls/certificate-secret.ts";
import { recordParts } from "./claim-records.ts";
import type { StoredStatefulSet } from "./cluster-objects.ts";
import type { ControllerWorld } from "../controller-world.ts";
import { memberData } from "../tls/leaf-data.ts";
import { objectNames } from "./object-names.ts";
import type { ObjectsWithSecrets } from "../tls/observe-member-secrets.ts";
import { usesTls } from "../tls/observe-tls.ts";
import { ownObject } from "../own-object.ts";
import { selectsServing, servingParts } from "./serving-labels.ts";

/** The observed state, other than the spec, that the desired objects depend on. */
export interface DesiredInputs {
  readonly change: TemplateChange | undefined;
  readonly minAvailable: number | undefined;
  /** Whether the members get a NetworkPolicy by default, when the spec does not say. */
  readonly isRestricted: boolean;
  /** The addresses at which clients outside Kubernetes reach the members. */
  readonly outside: readonly OutsideAddress[];
  /** The TLS mode with which clients can reach every member. */
  readonly tlsMode: TlsMode;
}

/**
 * Computes every object that a cluster should have now. It gathers the inputs of `wantedObjects` from the caches, and
 * adds the pods' serving labels and the claims' annotations. The StatefulSet keeps its current replica count, which the
 * plan decides, and its immutable fields.
 */
export function desiredObjects(
  world: ControllerWorld,
  cluster: EtcdCluster,
  objects: ObjectsWithSecrets,
  { change, minAvailable, isRestricted, outside, tlsMode }: DesiredInputs,
): readonly WantedPart[] {
  const { statefulSet, claims, pods, secrets } = objects;
  const names = objectNames(world, cluster, statefulSet);
  const budget = world.informers.disruptionBudgets.get(
    keyText({ name: names.budget, namespace: cluster.metadata.namespace }),
  );
  const trusting = hasCertificateFor(cluster, "Connection")
    ? certificateData(world, cluster, "Connection")
    : memberData(world, cluster)[0];
  const parts = wantedObjects(cluster, world.platform, {
    statefulSet: statefulSet && change && stateOf(statefulSet, change),
    claims: claims.flatMap(({ claim }) => (claim.metadata.deletionTimestamp === undefined ? [claim] : [])),
    // While the voters are unknown, the disruption budget stays unchanged.
    minAvailable: minAvailable ?? Number(budget?.spec?.minAvailable ?? votersToKeep(cluster.status?.voters ?? 0)),
    names,
    selectsLife: pods.every(
      ({ pod }) => pod.metadata.labels?.[LABELS.life] !== undefined || !isOfLife(pod, lifeOf(cluster)),
    ),
    selectsServing: selectsServing(objects),
    isRestricted,
    areMetricsOpen: areMetricsOpen(world, cluster),
    spareSecrets: secrets.spare,
    connection: {
      hasTls: tlsMode === "Required",
      authority: tlsMode === "Disabled" ? undefined : secretText(trusting, "ca.crt"),
    },
    tls: usesTls(cluster, objects)
      ? {
          isServed: pods.every(({ pod }) => tlsModeOf(pod) !== "Disabled"),
          hasAuthority: certificateData(world, cluster, "Authority") !== undefined,
          outsideHosts: outside.map(({ host }) => host),
          members: secrets.needed,
          mounted: secrets.mounted,
        }
      : undefined,
  });
  return [
    ...servingParts(cluster, objects, world.clock.unixMs()),
    ...parts,
    ...recordParts(world, cluster, objects, { tlsMode, isRestricted }),
  ];
}

function areMetricsOpen({ informers }: ControllerWorld, cluster: EtcdCluster): boolean {
  const { name, namespace } = cluster.metadata;
  const policy = ownObject(
    cluster,
    informers.networkPolicies.get(keyText({ name: memberObjectName(name), namespace })),
  );
  if (policy?.metadata.annotations?.[ANNOTATIONS.metricsClosed] !== undefined) return false;
  // The client library's types call this field `_from`, so the check below uses `in`.
  const rules = policy?.spec?.ingress ?? [];
  return rules.some((rule) => !("from" in rule) && rule.ports?.some(({ port }) => port === PORTS.metrics) === true);
}

function stateOf(set: StoredStatefulSet, { by, last, settled }: TemplateChange): StatefulSetState {
  const { spec } = set;
  const template = spec?.volumeClaimTemplates?.[0];
  return {
    replicas: spec?.replicas ?? 0,
    cause: by === "None" ? last : by,
    settled,
    restartBaseline: restartBaseline(set),
    ...(template && { claim: claimSettings(template) }),
  };
}
