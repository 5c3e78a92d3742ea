import type { Fault } from "../../lib/base/domain-error.ts";
import type { Index, LeaseId, Revision } from "../../lib/base/ids.ts";
import type { ConfChange, ConfChangeV2 } from "../../lib/proto/raft-message.ts";
import type {
  AlarmMember,
  AlarmResponse,
  AuthDisableResponse,
  AuthEnableResponse,
  AuthRoleAddResponse,
  AuthRoleDeleteResponse,
  AuthRoleGetResponse,
  AuthRoleGrantPermissionResponse,
  AuthRoleListResponse,
  AuthRoleRevokePermissionResponse,
  AuthStatusResponse,
  AuthUserAddResponse,
  AuthUserChangePasswordResponse,
  AuthUserDeleteResponse,
  AuthUserGetResponse,
  AuthUserGrantRoleResponse,
  AuthUserListResponse,
  AuthUserRevokeRoleResponse,
  AuthenticateResponse,
  CompactionResponse,
  DeleteRangeResponse,
  LeaseCheckpointResponse,
  LeaseGrantResponse,
  LeaseRevokeResponse,
  PutResponse,
  RangeResponse,
  TxnResponse,
} from "../../lib/proto/gen/rpc_pb.js";
import type { Deferred } from "../mvcc/deferred.ts";
import type { KeyChange } from "../mvcc/events.ts";
import type { PiecedChanges } from "../mvcc/pieced-changes.ts";
import type { MembershipEvent } from "../cluster/membership-event.ts";

/** The possible responses to a request in the log. Their headers carry only the revision. */
export type ResponseMessage =
  | RangeResponse
  | PutResponse
  | DeleteRangeResponse
  | TxnResponse
  | CompactionResponse
  | LeaseGrantResponse
  | LeaseRevokeResponse
  | LeaseCheckpointResponse
  | AlarmResponse
  | AuthResponse;

type AuthResponse =
  | AuthEnableResponse
  | AuthDisableResponse
  | AuthStatusResponse
  | AuthenticateResponse
  | AuthUserAddResponse
  | AuthUserGetResponse
  | AuthUserListResponse
  | AuthUserDeleteResponse
  | AuthUserChangePasswordResponse
  | AuthUserGrantRoleResponse
  | AuthUserRevokeRoleResponse
  | AuthRoleAddResponse
  | AuthRoleGetResponse
  | AuthRoleListResponse
  | AuthRoleDeleteResponse
  | AuthRoleGrantPermissionResponse
  | AuthRoleRevokePermissionResponse;

/**
 * A state change that occurred while an entry was applied and that other components may need to act on. The state
 * machine only returns these events. Its caller logs them and handles them.
 */
export type ApplyEvent =
  | { readonly kind: "lease-granted"; readonly id: LeaseId; readonly ttlSeconds: number }
  | { readonly kind: "lease-revoked"; readonly id: LeaseId }
  | {
      readonly kind: "compaction-scheduled";
      readonly revision: Revision;
      /** The revision of the previous compaction, or -1 if there was none. */
      readonly previousRevision: Revision;
      /** Whether the response must wait until the compacted rows have been deleted. */
      readonly isPhysical: boolean;
    }
  | { readonly kind: "alarm-raised" | "alarm-cleared"; readonly alarm: AlarmMember }
  | { readonly kind: "auth-enabled" | "auth-disabled" }
  /** A user logged in. The simple token is valid from this entry on. */
  | { readonly kind: "logged-in"; readonly username: string; readonly token: string }
  /** All tokens that were issued to the user earlier are invalid. */
  | { readonly kind: "tokens-invalidated"; readonly username: string }
  /**
   * A write was applied although it exceeds this member's storage quota or index memory limit. If `isSizeCurrent` is
   * true, the member's size is known to be up to date, and it should raise NOSPACE immediately. Otherwise it should
   * check its size again first.
   */
  | { readonly kind: "quota-exceeded"; readonly costBytes: number; readonly isSizeCurrent: boolean }
  | MembershipEvent;

/** The result of applying one log entry. */
export interface Outcome {
  readonly index: Index;
  /**
   * The response for the client. Undefined if the entry was rejected, or if it has no response, such as an empty entry
   * or a membership update.
   */
  readonly response: Deferred<ResponseMessage> | undefined;
  readonly fault: Fault | undefined;
  /** The key changes in order, all at one revision. Empty if no key changed, or if `piecedChanges` is set. */
  readonly changes: readonly KeyChange[];
  /** Set if the changes were too large to keep in memory. */
  readonly piecedChanges?: PiecedChanges | undefined;
  /** The store's revision after this entry. */
  readonly revision: Revision;
  readonly applyEvents: readonly ApplyEvent[];
}

/** The result of applying a configuration change. `effective` must be passed to Raft. */
export interface ConfOutcome<Change extends ConfChange | ConfChangeV2 = ConfChange | ConfChangeV2> {
  readonly index: Index;
  /** The change itself, or a copy with its node IDs zeroed if it was rejected. */
  readonly effective: Change;
  readonly fault: Fault | undefined;
  readonly applyEvents: readonly ApplyEvent[];
}
