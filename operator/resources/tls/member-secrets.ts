import { MAX_REPLICAS } from "../../types/cluster/etcd-cluster-spec.ts";

/** Where members have their certificates from: one Secret for all of them, or one for each. */
export type SecretLayout = "Shared" | "PerMember";

/** Every ordinal that a member can have. */
export const ORDINALS: readonly number[] = Array.from({ length: MAX_REPLICAS }, (_, ordinal) => ordinal);

/** Which Secrets the members of a cluster need. */
export interface MemberSecrets {
  readonly hasShared: boolean;
  /** Those that have one of their own. */
  readonly ordinals: readonly number[];
}

/** What decides about them. */
export interface LayoutState {
  /** Undefined: there is none, or it has no TLS. */
  readonly template: SecretLayout | undefined;
  /** Whether there is the shared Secret and no StatefulSet: one that is made anew need not wait for the others. */
  readonly canFallBack: boolean;
  /** Of the pods that have TLS. */
  readonly pods: readonly SecretLayout[];
  /** Whether the operator can sign certificates that everybody takes who takes the shared one. */
  readonly canSign: boolean;
  /** How many ordinals are in use or wanted. */
  readonly size: number;
}

/**
 * What pods are to mount in the end. There is no way back: a certificate that is brought later is copied for each member, since
 * no rollout could begin while the operator has the new one and the members have not.
 */
export function desiredSecretLayout({ template, canSign }: LayoutState): SecretLayout {
  return template === "PerMember" || canSign ? "PerMember" : "Shared";
}

/** What pods mount until that is there. */
export function interimLayout({ template, canFallBack }: LayoutState): SecretLayout | undefined {
  return canFallBack ? "Shared" : template;
}

/** The Secrets of these layouts. */
export function secretsForLayouts(layouts: readonly (SecretLayout | undefined)[], size: number): MemberSecrets {
  return {
    hasShared: layouts.includes("Shared"),
    ordinals: layouts.includes("PerMember") ? ORDINALS.slice(0, size) : [],
  };
}

/** How many pods of that layout can start without the Secret of that ordinal, or without the shared one. */
export function podsStartableWithout(layout: SecretLayout, ordinal: number | undefined): number {
  if (layout === "PerMember") return ordinal ?? Infinity;
  return ordinal === undefined ? 0 : Infinity;
}

/** A Secret is there before the first pod mounts it, and is looked after until the last one has gone. */
export function memberSecrets(state: LayoutState): MemberSecrets {
  return secretsForLayouts([desiredSecretLayout(state), interimLayout(state), ...state.pods], state.size);
}
