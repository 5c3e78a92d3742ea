import { podEtcdRelease } from "../../../resources/pod/etcd-release.ts";
import { podTlsMode } from "../../../resources/tls/tls-mode.ts";
import {
  effectiveSettings,
  type EffectiveSettings,
  type KnownDefaults,
} from "../../../types/cluster/effective-settings.ts";
import type { EtcdCluster } from "../../../types/cluster/etcd-cluster.ts";
import { memberObjectName } from "../../../types/names.ts";
import type { ControllerDependencies } from "../../controller-dependencies.ts";
import { limitRules } from "../../limit-rules.ts";
import { adoptedRecord } from "../claim-records.ts";
import type { ClusterObjects } from "../cluster-objects.ts";
import { hasObject } from "../object-names.ts";
import { readRecord } from "../../../resources/storage/claim-record.ts";

/** Reads the evidence for a cluster's effective settings from the caches, and returns those settings. */
export function observeSettings(
  { informers }: Pick<ControllerDependencies, "informers">,
  cluster: EtcdCluster,
  objects: Pick<ClusterObjects, "statefulSet" | "claims">,
  primary: KnownDefaults = {},
): EffectiveSettings {
  const { name, namespace } = cluster.metadata;
  const template = objects.statefulSet?.spec?.template;
  const claims = objects.claims.flatMap(({ claim }) => (claim.metadata.deletionTimestamp === undefined ? [claim] : []));
  return effectiveSettings(cluster, {
    applied: {
      ...(template && { compatibility: podEtcdRelease(template), tlsMode: podTlsMode(template) }),
      ...(hasObject(cluster, informers.networkPolicies, memberObjectName(name)) && { networkPolicy: true }),
    },
    hasTemplate: template !== undefined,
    adopted: { ...adoptedRecord(cluster, objects).settings, networkPolicy: readRecord(claims).settings.networkPolicy },
    primary,
    limitRules: limitRules({ informers }, namespace),
  });
}
