import type { HexId } from "../../../types/hex-id.ts";
import type { TakeOverSpec, TakeOverTls } from "../../../types/cluster-spec/takeover-schema.ts";

/**
 * An unfinished takeover, as requested by `spec.bootstrap.takeOver`. In a takeover, this cluster's members join a
 * running etcd to replace its members. That etcd is called the source.
 */
export interface TakeOver {
  readonly goal: TakeOverSpec["goal"];
  /** Whether the status records the takeover. Until it does, nothing in the source has been changed. */
  readonly hasBegun: boolean;
  /** Why the operator cannot list the source's members, or cannot log in there. */
  readonly accessProblem?: string;
  /** Whether the source has authentication enabled. Set only before the takeover begins. */
  readonly hasAuth?: boolean;
  /** The etcd release that this cluster's members are compatible with (`spec.server.compatibility`). */
  readonly release: "v3.6" | "v3.7";
  /** The backend quota of this cluster's members. */
  readonly quotaBytes: number;
  /** Whether `spec.tls.mode` is set explicitly. */
  readonly hasTlsMode: boolean;
  /** The source's TLS: as checked before the takeover begins, and as recorded afterwards. */
  readonly tls?: TakeOverTls;
  /** Why the new members and the source would not trust each other. Set only before the takeover begins. */
  readonly tlsProblem?: string;
  /** The pods that still present the source's common name. Set only once the source has no members left. */
  readonly podsWithBorrowedName?: readonly string[];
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
  /**
   * `Unusable`: the login or TLS fails, or the member has no URL that the operator may call. `Silent`: the member does
   * not respond.
   */
  | { readonly kind: "Unusable" | "Silent"; readonly message: string };
