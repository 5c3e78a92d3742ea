import type { NodeId } from "../../lib/base/ids.ts";
import type { DowngradeInfo, Member } from "./member.ts";

/**
 * An applied change to the cluster's members, version or downgrade state. Other components act on it, such as the
 * transport, the log and the metrics.
 */
export type MembershipEvent =
  | { readonly kind: "member-added"; readonly member: Member }
  /** `member` is the member's state before its removal. */
  | { readonly kind: "member-removed"; readonly id: NodeId; readonly member: Member }
  | { readonly kind: "member-promoted"; readonly member: Member }
  /** The member's peer URLs changed. */
  | { readonly kind: "member-updated"; readonly member: Member }
  /** The member published its name and client URLs. */
  | { readonly kind: "member-attributes-changed"; readonly member: Member }
  | { readonly kind: "cluster-version-changed"; readonly version: string; readonly previous: string | undefined }
  | { readonly kind: "downgrade-changed"; readonly downgrade: DowngradeInfo };
