import { certificateSecretName, memberSecretName, podName, type CertificatePurpose } from "../../types/names.ts";
import { ORDINALS } from "./member-secrets.ts";
import { TLS_FOLDER } from "./tls-mode.ts";
import type { Volume, VolumeMount } from "../kubernetes-objects.ts";

const VOLUME_NAME = "tls";
/** For the group that the pod's volumes belong to. */
const FILE_MODE = 0o440;

/** The certificate of a cluster in a pod; kubelet brings a renewed one into the same folder. */
export function certificateVolume(cluster: string, purpose: CertificatePurpose): Volume {
  return { name: VOLUME_NAME, secret: { secretName: certificateSecretName(cluster, purpose), defaultMode: FILE_MODE } };
}

/**
 * The certificates of all members, each in a folder with its pod's name: the pods of a StatefulSet have the same volumes, and a
 * `subPath` would never be renewed. It names every Secret that there may be, so that no pod restarts when the cluster grows.
 * So all are optional, at a price: kubelet takes the files of a deleted one away, and its member cannot start until it is back.
 */
export function memberCertificatesVolume(cluster: string): Volume {
  const sources = ORDINALS.map((ordinal) => {
    const items = ["ca.crt", "tls.crt", "tls.key"].map((key) => ({ key, path: `${podName(cluster, ordinal)}/${key}` }));
    return { secret: { name: memberSecretName(cluster, ordinal), optional: true, items } } as const;
  });
  return { name: VOLUME_NAME, projected: { defaultMode: FILE_MODE, sources } };
}

/** Where a container finds it. */
export const CERTIFICATE_MOUNT: VolumeMount = { name: VOLUME_NAME, mountPath: TLS_FOLDER, readOnly: true };
