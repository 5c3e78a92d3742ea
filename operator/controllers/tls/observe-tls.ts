import { evaluateCertificate } from "../../certificates/evaluate-certificate.ts";
import type { ObservedTls } from "../../plan/cluster/observation.ts";
import { commonTlsMode, nextTlsMode, podTlsMode } from "../../resources/tls/tls-mode.ts";
import { clusterCertificates } from "../../resources/tls/cluster-certificates.ts";
import { belongsToCluster } from "../../resources/pod/pod-template.ts";
import { hasCertificateFor } from "../../types/cluster/provided-secret.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import type { TlsMode } from "../../types/cluster-spec/tls-schema.ts";
import { certificateData, ownSecret } from "./certificate-secret.ts";
import { adoptionNotice } from "../cluster/claim-records.ts";
import type { ControllerDependencies } from "../controller-dependencies.ts";
import { hasProvidedCa } from "./provided-ca.ts";
import { observeCa } from "./observe-ca.ts";
import type { ObjectsWithSecrets } from "./observe-member-secrets.ts";

/** The objects that determine the TLS mode. A pod's command line shows the mode in which it runs. */
type TlsObjects = Pick<ObjectsWithSecrets, "statefulSet" | "pods" | "settings">;

function templateTls({ statefulSet }: Pick<TlsObjects, "statefulSet">): TlsMode | undefined {
  return statefulSet && podTlsMode(statefulSet.spec?.template);
}

/**
 * Returns the TLS mode of each of a cluster's pods. Pods from before an in-place restore count, because they have the
 * same clients. Pods left by a deleted cluster with the same name do not.
 */
export function podModes({ metadata }: EtcdCluster, { pods }: Pick<TlsObjects, "pods">): readonly TlsMode[] {
  return pods.flatMap(({ pod }) => (belongsToCluster(pod, metadata.uid) ? [podTlsMode(pod)] : []));
}

/** Returns the TLS mode for the cluster's new pods. */
export function nextTls(
  dependencies: Pick<ControllerDependencies, "informers" | "clock">,
  cluster: EtcdCluster,
  objects: ObjectsWithSecrets,
): TlsMode {
  const template = templateTls(objects);
  const modes = podModes(cluster, objects);
  const mode = objects.settings.tlsMode;
  // Keep TLS until authentication is known to be disabled. The operator authenticates with its client certificate, so
  // without TLS it could not even disable authentication.
  const acceptsCertificates = (modes.length > 0 ? modes : [template ?? "Disabled"]).some(
    (podMode) => podMode !== "Disabled",
  );
  const mustKeepTls = mode === "Disabled" && acceptsCertificates && cluster.status?.auth?.enabled !== false;
  // Both the members' certificates and the operator's must exist, or the operator could not manage the members.
  const hasOperatorCertificate = certificateData(dependencies, cluster, "Operator") !== undefined;
  return nextTlsMode(mustKeepTls ? "Optional" : mode, {
    template,
    pods: modes,
    hasCertificates: hasOperatorCertificate && objects.secrets.allExist,
    isClientCertificateReady:
      !hasCertificateFor(cluster, "Connection") || certificateData(dependencies, cluster, "Connection") !== undefined,
  });
}

/**
 * Checks whether the cluster needs certificates, because TLS is desired or because the template or a pod still uses it.
 */
export function usesTls(cluster: EtcdCluster, objects: TlsObjects): boolean {
  const modes = [objects.settings.tlsMode, templateTls(objects), ...podModes(cluster, objects)];
  return modes.some((mode) => mode !== undefined && mode !== "Disabled");
}

/**
 * Observes a cluster's TLS state: its mode, the next certificate renewal and expiry, and any CA rotation. For a cluster
 * without pods, the mode is the one that they will start with.
 */
export function observedTls(
  dependencies: Pick<ControllerDependencies, "informers" | "clock">,
  cluster: EtcdCluster,
  objects: ObjectsWithSecrets,
): ObservedTls {
  const modes = podModes(cluster, objects);
  const next = nextTls(dependencies, cluster, objects);
  const notice = adoptionNotice(dependencies, cluster, objects);
  const mode = modes.length > 0 ? commonTlsMode(modes) : next;
  const current = {
    mode,
    newPodsUseTls: next !== "Disabled",
    ...(notice !== undefined && mode !== "Disabled" && { notice }),
  };
  if (!usesTls(cluster, objects)) return current;
  const caSecret = certificateData(dependencies, cluster, "Authority");
  const nowMs = dependencies.clock.unixMs();
  const evaluations = clusterCertificates(cluster, [], objects.secrets.needed).flatMap((desired) => {
    const result = evaluateCertificate(ownSecret(dependencies, cluster, desired.secret)?.data, desired, {
      caSecret,
      nowMs,
    });
    const isRenewedExternally = hasProvidedCa(cluster, desired) || desired.providedSecret !== undefined;
    return result ? [isRenewedExternally ? { ...result, renewalMs: Infinity } : result] : [];
  });
  if (evaluations.length === 0) return current;
  const renewalMs = Math.min(...evaluations.map((evaluation) => evaluation.renewalMs));
  const expiryMs = Math.min(...evaluations.map((evaluation) => evaluation.expiryMs));
  const { change } = observeCa(dependencies, cluster);
  return {
    ...current,
    ...(renewalMs < Infinity && { renewalMs }),
    expiryMs,
    ...(change && { authorityChange: change }),
  };
}
