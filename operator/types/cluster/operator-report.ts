import type { SiteRole } from "../cluster-spec/partner-schema.ts";
import type { Condition } from "../condition.ts";
import type { HexId } from "../hex-id.ts";
import type { ClusterReason } from "./condition-reason.ts";

/** What one operator has found out about a condition of both sites. */
export interface Finding {
  readonly status: Condition["status"];
  readonly reason: ClusterReason;
  readonly message: string;
}

/**
 * What a site's operator tells the other site's, through the memory of its own pods. It never repeats the other's
 * findings, so that none outlives its cause.
 */
export interface OperatorReport {
  readonly role: SiteRole;
  /** False only for a site that is new, whose empty volumes are therefore no loss. */
  readonly hasHadData: boolean;
  readonly switchover?: Finding;
  /** Only a standby has it. */
  readonly failover?: Finding;
  /** The users for which this site has a working EtcdUser. */
  readonly users?: readonly string[];
  /** Those of the other site's report for which this site has no EtcdUser. */
  readonly missingUsers?: readonly string[];
  /** The last revision that all of this site's archives have. The other site's members hold their compaction there. */
  readonly archived?: { readonly clusterId: HexId; readonly revision: number };
}

/** A report as a pod returns it. */
export interface ReceivedReport extends OperatorReport {
  readonly ageMs: number;
}
