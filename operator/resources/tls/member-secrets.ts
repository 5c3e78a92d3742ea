import { MAX_REPLICAS } from "../../types/cluster/etcd-cluster-spec.ts";

/** How the members' certificates are stored: in one shared Secret, or in one Secret per member. */
export type SecretLayout = "Shared" | "PerMember";

/** Every ordinal that a member can have. */
export const ORDINALS: readonly number[] = Array.from({ length: MAX_REPLICAS }, (_, ordinal) => ordinal);

/** The Secrets that the members of a cluster need. */
export interface MemberSecrets {
  readonly hasShared: boolean;
  /** The ordinals of the members that have their own Secret. */
  readonly ordinals: readonly number[];
}

/** The state that determines the layout of the members' Secrets. */
export interface LayoutState {
  /** The layout of the current pod template. Undefined if there is no template, or if it has no TLS. */
  readonly template: SecretLayout | undefined;
  /**
   * Whether the shared Secret exists and the StatefulSet does not. A re-created StatefulSet can then use the shared
   * Secret instead of waiting for the per-member ones.
   */
  readonly canFallBackToShared: boolean;
  /** The layouts of the pods that have TLS. */
  readonly pods: readonly SecretLayout[];
  /**
   * Whether the operator can sign per-member certificates. They must be trusted by every client that trusts the shared
   * certificate.
   */
  readonly canSign: boolean;
  /** The number of ordinals that are in use or desired. */
  readonly size: number;
}

/**
 * Returns the layout that the pods should eventually mount. A cluster never returns from PerMember to Shared. If the
 * user provides a certificate later, the operator copies it into each member's Secret. A change of layout would need a
 * rollout, which cannot start while the operator has the new certificate and the members do not.
 */
export function desiredSecretLayout({ template, canSign }: LayoutState): SecretLayout {
  return template === "PerMember" || canSign ? "PerMember" : "Shared";
}

/** Returns the layout that the pods mount until the Secrets of the desired layout exist. */
export function interimLayout({ template, canFallBackToShared }: LayoutState): SecretLayout | undefined {
  return canFallBackToShared ? "Shared" : template;
}

/** Returns the Secrets that these layouts need. */
export function secretsForLayouts(layouts: readonly (SecretLayout | undefined)[], size: number): MemberSecrets {
  return {
    hasShared: layouts.includes("Shared"),
    ordinals: layouts.includes("PerMember") ? ORDINALS.slice(0, size) : [],
  };
}

/**
 * Returns how many pods of this layout, counted from ordinal 0, can start without the Secret of the given ordinal. An
 * undefined ordinal stands for the shared Secret. Returns Infinity if the layout does not use that Secret.
 */
export function podsStartableWithout(layout: SecretLayout, ordinal: number | undefined): number {
  if (layout === "PerMember") return ordinal ?? Infinity;
  return ordinal === undefined ? 0 : Infinity;
}

/**
 * Returns the Secrets that the operator must maintain. A Secret is created before the first pod mounts it, and is
 * maintained until the last such pod is deleted.
 */
export function memberSecrets(state: LayoutState): MemberSecrets {
  return secretsForLayouts([desiredSecretLayout(state), interimLayout(state), ...state.pods], state.size);
}
