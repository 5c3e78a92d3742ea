import type { ContainerSecurity, PodSecurity } from "../kubernetes-objects.ts";
import type { Platform } from "../platform.ts";

/** The ID of the image's user, which owns only its volume. */
const USER_ID = 65_532;

/**
 * Returns the security context that runs a pod as an unprivileged user, as the restricted Pod Security Standard
 * requires.
 */
export function podSecurity({ assignsUserIds = false }: Platform): PodSecurity {
  return {
    runAsNonRoot: true,
    ...(!assignsUserIds && { runAsUser: USER_ID, runAsGroup: USER_ID, fsGroup: USER_ID }),
    // Changing the owner of every file at every start takes minutes on a full volume.
    fsGroupChangePolicy: "OnRootMismatch",
    seccompProfile: { type: "RuntimeDefault" },
  };
}

/** The security context of every container: no privileges, and no writes outside its volumes. */
export const CONTAINER_SECURITY: ContainerSecurity = {
  allowPrivilegeEscalation: false,
  readOnlyRootFilesystem: true,
  capabilities: { drop: ["ALL"] },
};
