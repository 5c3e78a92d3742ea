import type { ContainerSecurity, PodSecurity } from "../kubernetes-objects.ts";
import type { Platform } from "../platform.ts";
import { DEFAULT_USER_ID, type PodIds } from "../../types/cluster-spec/pod-identity-schema.ts";

/**
 * Returns the security context that runs a pod as an unprivileged user, as the restricted Pod Security Standard
 * requires.
 *
 * Changing the group of every file at every start is slow on a full volume, so by default the kubelet does it only if
 * the volume has another group. With custom IDs it always does, because the files may belong to another user although
 * the group is the same.
 */
export function podSecurity({ assignsUserIds = false }: Platform, ids: PodIds = {}): PodSecurity {
  const user = ids.runAsUser ?? DEFAULT_USER_ID;
  return {
    runAsNonRoot: true,
    ...(!assignsUserIds && { runAsUser: user, runAsGroup: user, fsGroup: user }),
    ...ids,
    fsGroupChangePolicy: (ids.runAsUser ?? ids.fsGroup) === undefined ? "OnRootMismatch" : "Always",
    seccompProfile: { type: "RuntimeDefault" },
  };
}

/** The security context of every container: no privileges, and no writes outside its volumes. */
export const CONTAINER_SECURITY: ContainerSecurity = {
  allowPrivilegeEscalation: false,
  readOnlyRootFilesystem: true,
  capabilities: { drop: ["ALL"] },
};
