import type { HexId } from "../../../types/hex-id.ts";
import type { TakeOverSpec } from "../../../types/cluster-spec/takeover-schema.ts";

/**
 * An unfinished takeover that `spec.bootstrap.takeOver` requests. The etcd that this cluster joins is called the
 * source.
 */
export interface TakeOver {
  readonly goal: TakeOverSpec["goal"];
  /** Whether the status records the takeover. Until it does, nothing in the source has been changed. */
  readonly hasBegun: boolean;
  /** Why the operator cannot list the source's members, or cannot log in there. */
  readonly accessProblem?: string;
  /** Whether the source has authentication enabled. Set only before the takeover begins. */
  readonly hasAuth?: boolean;
  /** The settings that this cluster's members get. */
  readonly release: "v3.6" | "v3.7";
  /** The backend quota of this cluster's members. */
  readonly quotaBytes: number;
  /** Whether `spec.tls.mode` is set explicitly. */
  readonly hasTlsMode: boolean;
}

/** The state that a member of the source reports. */
export type SourceMember =
  | {
      readonly kind: "Running";
      readonly clientUrl: string;
      readonly clusterId: HexId;
      readonly healthy: boolean;
      readonly isLeader: boolean;
      readonly raftTerm: number;
      readonly etcdVersion: string;
      readonly dbSize: number;
      readonly errors: readonly string[];
    }
  /** `Unusable`: it refuses the login, or has no URL that the operator may call. `Silent`: it does not respond. */
  | { readonly kind: "Unusable" | "Silent"; readonly message: string };
