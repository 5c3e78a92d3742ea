import { secretText } from "../../certificates/secret-data.ts";
import { keyText } from "../../kube/object-key.ts";
import { votersToKeep } from "../../plan/cluster/disruption.ts";
import type { LastCopies } from "../../plan/cluster/last-copies.ts";
import type { Member, Pod } from "../../plan/cluster/observation.ts";
import { claimSettings } from "../../resources/storage/member-claim.ts";
import type { ExternalAddress } from "../../resources/network/external-addresses.ts";
import { ordinalsToPublish, publishedOrdinals } from "../../resources/network/member-endpoints.ts";
import { belongsToIncarnation } from "../../resources/pod/pod-template.ts";
import { podTlsMode } from "../../resources/tls/tls-mode.ts";
import type { StatefulSetState } from "../../resources/workload/stateful-set.ts";
import type { TemplateChange } from "../../resources/workload/template-change.ts";
import { buildClusterObjects, type ClusterState, type DesiredObject } from "../../resources/cluster-objects.ts";
import type { TlsMode } from "../../types/cluster-spec/tls-schema.ts";
import { hasCertificateFor } from "../../types/cluster/provided-secret.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import { incarnationOf } from "../../types/cluster/incarnation.ts";
import { certificateSecretName, LABELS } from "../../types/names.ts";
import { certificateData } from "../tls/certificate-secret.ts";
import { desiredClaimRecords } from "./claim-records.ts";
import { copyOrdinals, memberOrdinals, type StoredStatefulSet } from "./cluster-objects.ts";
import type { ControllerDependencies } from "../controller-dependencies.ts";
import { memberData } from "../tls/leaf-data.ts";
import { objectNames } from "./object-names.ts";
import type { ObjectsWithSecrets } from "../tls/observe-member-secrets.ts";
import { awaitsTakeOverChecks, secretsOfWrongCA } from "../tls/takeover-cas.ts";
import { usesTls } from "../tls/observe-tls.ts";
import { desiredSecretOwners } from "../tls/secret-owners.ts";
import { ownObject } from "../own-object.ts";
import { canSelectByServingLabel, desiredServingLabels } from "./serving-labels.ts";
import { managedAccountName } from "../../resources/workload/service-account.ts";
import { desiredInheritedUpdates } from "./inherited-updates.ts";

/** The observed state, other than the spec, that the desired objects depend on. */
export interface DesiredInputs extends Pick<ClusterState, "policyConfig"> {
  readonly templateChange: TemplateChange | undefined;
  readonly pods: readonly Pod[];
  /** Undefined if the member list is unknown. */
  readonly members: readonly Member[] | undefined;
  readonly minAvailable: number | undefined;
  readonly protectedCopies: LastCopies | undefined;
  /** The addresses at which clients outside Kubernetes reach the members. */
  readonly externalAddresses: readonly ExternalAddress[];
  /** The TLS mode with which clients can reach every member. */
  readonly tlsMode: TlsMode;
}

/**
 * Computes every object that a cluster should currently have. It gathers the inputs of `buildClusterObjects` from the
 * caches. It adds the claims' annotations, and the pod labels by which the client Service selects members. The
 * StatefulSet keeps its immutable fields and its current replica count, which the planner changes in a separate step.
 */
export function desiredObjects(
  dependencies: ControllerDependencies,
  cluster: EtcdCluster,
  objects: ObjectsWithSecrets,
  inputs: DesiredInputs,
): readonly DesiredObject[] {
  const { templateChange, minAvailable, externalAddresses, tlsMode, policyConfig } = inputs;
  const { statefulSet, claims, pods, secrets } = objects;
  const names = objectNames(dependencies, cluster, statefulSet);
  const disruptionBudget = dependencies.informers.disruptionBudgets.get(
    keyText({ name: names.budget, namespace: cluster.metadata.namespace }),
  );
  const trustSource = hasCertificateFor(cluster, "Connection")
    ? certificateData(dependencies, cluster, "Connection")
    : memberData(dependencies, cluster)[0];
  const isAwaitingChecks = awaitsTakeOverChecks(cluster, objects);
  const hasCertificates = usesTls(cluster, objects) && !isAwaitingChecks;
  const baseObjects = buildClusterObjects(cluster, dependencies.platform, {
    statefulSet: statefulSet && templateChange && statefulSetState(statefulSet, templateChange),
    claims: claims.flatMap(({ claim }) => (claim.metadata.deletionTimestamp === undefined ? [claim] : [])),
    // While the voters are unknown, the disruption budget stays unchanged.
    minAvailable:
      minAvailable ?? Number(disruptionBudget?.spec?.minAvailable ?? votersToKeep(cluster.status?.voters ?? 0)),
    minAvailableForCopies: inputs.protectedCopies?.minAvailable ?? 0,
    names,
    usesManagedAccount: usesManagedAccount(objects),
    selectsIncarnation: pods.every(
      ({ pod }) =>
        pod.metadata.labels?.[LABELS.life] !== undefined || !belongsToIncarnation(pod, incarnationOf(cluster)),
    ),
    selectsServing: canSelectByServingLabel(objects),
    settings: objects.settings,
    policyConfig,
    unusedSecrets: isAwaitingChecks ? secretsOfWrongCA(dependencies, cluster) : secrets.unused,
    connection: {
      hasTls: tlsMode === "Required",
      ca: tlsMode === "Disabled" ? undefined : secretText(trustSource, "ca.crt"),
      ordinals: endpointOrdinals(dependencies, cluster, objects, inputs.members),
    },
    tls: hasCertificates
      ? {
          isAcceptedByAllMembers: pods.every(({ pod }) => podTlsMode(pod) !== "Disabled"),
          hasCA: certificateData(dependencies, cluster, "Authority") !== undefined,
          externalHosts: externalAddresses.map(({ host }) => host),
          members: secrets.needed,
          mountedOrdinals: secrets.mounted,
        }
      : undefined,
  });
  return [
    // These come first, because an admission policy may reject any other update of an object that lacks its labels.
    ...desiredInheritedUpdates(dependencies, cluster, objects),
    ...desiredServingLabels(cluster, objects, inputs.pods, dependencies.clock.unixMs()),
    ...baseObjects,
    ...desiredClaimRecords(dependencies, cluster, objects, tlsMode),
    desiredSecretOwners(dependencies, cluster, objects),
  ];
}

function endpointOrdinals(
  { informers }: ControllerDependencies,
  cluster: EtcdCluster,
  objects: ObjectsWithSecrets,
  members: readonly Member[] | undefined,
): readonly number[] {
  const { name, namespace } = cluster.metadata;
  const key = keyText({ name: certificateSecretName(name, "Connection"), namespace });
  const { kept, old } = copyOrdinals(cluster, objects);
  const ordinals = Array.from({ length: memberOrdinals(cluster, objects) }, (_, ordinal) => ordinal);
  return ordinalsToPublish({
    published: publishedOrdinals(cluster.metadata, ownObject(cluster, informers.configMaps.get(key))?.data),
    planned: ordinals.filter((ordinal) => ordinal !== old && !kept.includes(ordinal)),
    voters: (members ?? []).flatMap(({ ordinal, isLearner }) => (isLearner ? [] : (ordinal ?? []))),
  });
}

function usesManagedAccount({ statefulSet, pods }: ObjectsWithSecrets): boolean {
  const users = [statefulSet?.spec?.template, ...pods.map(({ pod }) => pod)];
  return users.some((pod) => managedAccountName(pod) !== undefined);
}

function statefulSetState(set: StoredStatefulSet, { cause, lastCause, preserved }: TemplateChange): StatefulSetState {
  const { spec } = set;
  const template = spec?.volumeClaimTemplates?.[0];
  return {
    replicas: spec?.replicas ?? 0,
    cause: cause === "None" ? lastCause : cause,
    preserved,
    ...(template && { claim: claimSettings(template) }),
  };
}
