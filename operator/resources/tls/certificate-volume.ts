import { certificateSecretName, memberSecretName, podName, type CertificatePurpose } from "../../types/names.ts";
import { ORDINALS } from "./member-secrets.ts";
import { TLS_FOLDER } from "./tls-mode.ts";
import type { Volume, VolumeMount } from "../kubernetes-objects.ts";

const VOLUME_NAME = "tls";
/** Makes the files readable by the group that owns the pod's volumes. */
const FILE_MODE = 0o440;

/**
 * Returns the volume for one of a cluster's certificates. The kubelet updates the files in place when the certificate
 * is renewed.
 */
export function certificateVolume(cluster: string, purpose: CertificatePurpose): Volume {
  return { name: VOLUME_NAME, secret: { secretName: certificateSecretName(cluster, purpose), defaultMode: FILE_MODE } };
}

/**
 * Returns a volume with the certificates of all members, each in a folder that is named after its pod. All pods of a
 * StatefulSet have the same volumes, and the kubelet would never update a `subPath` mount.
 *
 * The volume lists every possible Secret, so that no pod restarts when the cluster grows. All Secrets must therefore be
 * optional. The drawback is that the kubelet removes the files of a deleted Secret, and its member cannot start until
 * the Secret is re-created.
 */
export function memberCertificatesVolume(cluster: string): Volume {
  const sources = ORDINALS.map((ordinal) => {
    const items = ["ca.crt", "tls.crt", "tls.key"].map((key) => ({ key, path: `${podName(cluster, ordinal)}/${key}` }));
    return { secret: { name: memberSecretName(cluster, ordinal), optional: true, items } } as const;
  });
  return { name: VOLUME_NAME, projected: { defaultMode: FILE_MODE, sources } };
}

/** The mount of the certificate volume in a container. */
export const CERTIFICATE_MOUNT: VolumeMount = { name: VOLUME_NAME, mountPath: TLS_FOLDER, readOnly: true };
