import { hexId } from "../../lib/base/ids.ts";
import type { ImpairmentCause } from "../../lib/base/impairment-cause.ts";
import type { MemberIdentity } from "../../member/data-dir/bootstrap/bootstrap.ts";
import type { Node } from "../../member/assembly/node.ts";
import type { OwnerFile } from "../../member/data-dir/permits/owner-file.ts";
import { ownerMember } from "../../member/data-dir/permits/permitted-member.ts";
import type { Pod, VolumeState } from "../../member/data-dir/permits/volume-verdict.ts";
import type { Damage } from "../../lib/ports/damage-error.ts";
import type { RequestedPass } from "../../member/verification/data-verifier.ts";
import type { HoldReport } from "./compaction-hold.ts";
import type { ProgressReport } from "./progress-report.ts";
import type { OperatorReport } from "./operator-report.ts";
import type { SiteReport } from "./site-report.ts";
import type { SpaceReport } from "./space-report.ts";

/** The result of one call to a peer URL. */
export interface PeerCheck {
  readonly url: string;
  readonly error?: string;
}

/** The lifecycle phase of an operator-managed member: waiting, starting or running. */
export type Phase =
  /** The member is not running. `message` explains what it is waiting for. */
  | {
      readonly kind: "waiting";
      readonly volume: VolumeState;
      readonly message: string;
      readonly member: MemberIdentity | undefined;
      /**
       * The UID of the EtcdCluster that owns the volume. It is set only if this pod's cluster could adopt the volume.
       */
      readonly formerClusterUid?: string | undefined;
    }
  /**
   * The member is starting, either from its existing data or with a permit (the operator's permission to start). It
   * does not serve clients yet. `message` explains what it is waiting for.
   */
  | {
      readonly kind: "starting";
      readonly owner: OwnerFile;
      readonly message: string;
      /** Whether damage keeps this process from ever starting the member. */
      readonly refusesToStart?: true;
    }
  | { readonly kind: "running"; readonly member: MemberIdentity; readonly node: Node };

/** The state of a promotion. `revision` is the first revision of the new cluster. */
export type PromotionReport =
  | { readonly state: "Running" }
  | { readonly state: "Prepared"; readonly revision: number; readonly lackedRevisions?: number }
  | { readonly state: "Failed"; readonly error: string };

/** The response of GET /kvorum/v1/identity. IDs are in lowercase hexadecimal. */
export interface IdentityResponse extends Pod, ProgressReport {
  readonly phase: "Waiting" | "Starting" | "Running";
  readonly volume: VolumeState;
  readonly memberId?: string;
  readonly etcdClusterId?: string;
  /**
   * The UID of the EtcdCluster that left a Foreign volume behind. It is set only if this pod's cluster could adopt the
   * volume.
   */
  readonly formerClusterUid?: string;
  readonly message?: string;
  /** The number of plaintext client connections, which would be closed if TLS were required. */
  readonly plainConnections?: number;
  /** The format of the data directory, once the member has opened it. */
  readonly dataFormat?: number | undefined;
  /** The last entry in a running member's log. A recovery from a lost quorum keeps the log up to this entry. */
  readonly lastEntry?: Node["lastEntry"];
  readonly space?: SpaceReport | undefined;
  readonly site?: SiteReport | undefined;
  readonly compactionHold?: HoldReport | undefined;
  readonly operatorReport?: OperatorReport | undefined;
  /** Present while the running member sends its clients to the others. */
  readonly impairment?: ImpairmentCause;
  /** While the member waits to join an etcd with TLS, the results of its calls to that etcd's peer URLs. */
  readonly peerChecks?: readonly PeerCheck[] | undefined;
  /** The first finding in each file whose damage is proven. */
  readonly damage?: readonly Damage[];
  /** Present if that damage keeps the member from starting. The phase is then Starting. */
  readonly refusesToStart?: true;
  /** The last verification that this process was asked for. */
  readonly verification?: RequestedPass | undefined;
  /** Present while the volume holds a member of a standby with entries that its primary has lost. */
  readonly diverged?: true | undefined;
  /** Present until the operator has admitted the clients to restored data. */
  readonly holdsClients?: true | undefined;
  /** Present if the member refuses clients for as long as its pod lasts. */
  readonly holdsUntilJump?: true | undefined;
  /** The promotion of the volume's stopped member, until the new cluster's member starts. */
  readonly promotion?: PromotionReport | undefined;
}

/**
 * Builds the identity response: the pod's identity, the state and owner of its volume, and what the member is waiting
 * for. It reads only memory, so that a member whose disk has stalled still responds.
 */
export function identityResponse({ podName, podUid, clusterUid }: Pod, phase: Phase): IdentityResponse {
  const pod = { podName, podUid, clusterUid };
  switch (phase.kind) {
    case "waiting":
      return {
        ...pod,
        phase: "Waiting",
        volume: phase.volume,
        ...idFields(phase.member),
        ...(phase.formerClusterUid !== undefined && { formerClusterUid: phase.formerClusterUid }),
        message: phase.message,
      };
    case "starting":
      return {
        ...pod,
        phase: "Starting",
        volume: phase.owner.state === "started" ? "Owned" : "Granted",
        ...idFields(ownerMember(phase.owner)),
        ...(phase.refusesToStart && { refusesToStart: true }),
        message: phase.message,
      };
    case "running": {
      const impairment = phase.node.impairment.cause;
      return {
        ...pod,
        phase: "Running",
        volume: "Owned",
        ...idFields(phase.member),
        lastEntry: phase.node.lastEntry,
        ...(impairment && { impairment }),
      };
    }
  }
}

function idFields(member: MemberIdentity | undefined): Pick<IdentityResponse, "memberId" | "etcdClusterId"> {
  return member ? { memberId: hexId(member.selfId), etcdClusterId: hexId(member.clusterId) } : {};
}
