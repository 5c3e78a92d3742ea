import { hexId } from "../../lib/base/ids.ts";
import { siteRole, type SiteRole } from "../../state/cluster/switchover.ts";
import type { Config } from "../config/config.ts";
import type { Node } from "../../member/assembly/node.ts";

/** What the operators of a primary and its standby need to know about a running member. */
export interface SiteReport {
  /** As this member has applied it, which may be out of date. */
  readonly role: SiteRole;
  readonly switchovers: number;
  /** The common names that the peer port admits. */
  readonly peerNames: readonly string[];
  /** How it compacts as the leader: `off`, `periodic MILLISECONDS` or `revision COUNT`. */
  readonly autoCompaction: string;
  /** The IDs of the members and of the removed members, as this member has applied them. */
  readonly members: readonly string[];
  readonly removed: readonly string[];
  /** It changes with every user, role and password. */
  readonly authRevision: number;
  /** The hash of the last compaction. Members with the same data have the same hash for the same `range`. */
  readonly compactionHash: { readonly range: string; readonly hash: number } | undefined;
}

/** Builds the field `site` of a member's identity. */
export function siteReport({ machine: { membership, auth, mvcc }, selfId }: Node, config: Config): SiteReport {
  const [last] = mvcc.cachedHashes();
  return {
    role: siteRole(membership.members, selfId),
    switchovers: membership.switchovers,
    peerNames: config.peerTls.allowedCommonNames,
    autoCompaction: Object.values(config.autoCompaction).join(" "),
    members: membership.members.map(({ id }) => hexId(id)),
    removed: membership.removedIds.map(hexId),
    authRevision: auth.revision,
    compactionHash: last && { range: `${String(last.compactRevision)}-${String(last.revision)}`, hash: last.hash },
  };
}
