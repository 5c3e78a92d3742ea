import { ConnectionError } from "../../kube/connection.ts";
import { KubeError } from "../../kube/kube-error.ts";
import { isTrue } from "../../types/condition.ts";
import { metricValue, scrapeMembers } from "../members/member-metrics.ts";
import { OLD_SITE_LIMITS, partnerName, type OldSite } from "./failover-advice.ts";
import type { Site } from "./partner-site.ts";

const REVISION_METRIC = "etcd_debugging_mvcc_current_revision";

/** What a failover loses, according to the members of both sites. */
export interface LostWrites {
  /** The number of revisions that only the old primary has. Undefined if none of its members has responded. */
  readonly revisions: number | undefined;
  readonly lines: readonly string[];
}

/**
 * Compares the old primary's revision with that of the member to promote, or else of the standby's newest one. It asks
 * the members, because a status may be a minute old. If only the link is down, the standby knows nothing of later writes.
 */
export async function lostWrites(site: Site, old: OldSite, member: string | undefined): Promise<LostWrites> {
  const [name, other] = [member ?? site.cluster.metadata.name, partnerName(site.cluster)];
  const unknown = `It is unknown how many writes of ${other} are lost, because`;
  if (typeof old === "string") return { revisions: undefined, lines: [`${unknown} this command cannot ask it.`] };
  const [own, theirs] = await Promise.all([currentRevisions(site), currentRevisions(old)]);
  const { highestRevision: recorded = 0, members = [], conditions } = old.cluster.status ?? {};
  const advice = "If only the link is down, repair it and switch over instead, which loses no write";
  const serving = isTrue(conditions, "Available")
    ? [`The status of ${other} says that it still serves. ${advice}.`]
    : [];
  if (theirs.size === 0) {
    const lowerBound = recorded > 0 ? [`${other} has reached at least revision ${String(recorded)}.`] : [];
    return { revisions: undefined, lines: [`${unknown} no member there responds.`, ...lowerBound, ...serving] };
  }
  const candidates = (site.cluster.status?.members ?? []).filter((row) => row.name === (member ?? row.name));
  const kept = Math.max(0, ...candidates.map((row) => own.get(row.name) ?? row.revision ?? 0));
  const reached = Math.max(recorded, ...theirs.values());
  const revisions = Math.max(0, reached - kept);
  const silent = members.map((row) => row.name).filter((pod) => !theirs.has(pod));
  const lines = [
    `${other} is at revision ${String(reached)} now, and ${name} at ${String(kept)}${revisions > 0 ? ": the writes in between are lost" : ""}.`,
    ...(silent.length > 0 ? [`${silent.join(", ")} did not respond, and may have later writes.`] : []),
    `Any write that ${other} acknowledges from now until its members stop is lost${revisions > 0 ? " too" : ""}.`,
  ];
  return { revisions, lines: [...lines, ...serving] };
}

/** Returns the revision of each member that responds, by pod name. No failure here may stop a failover. */
async function currentRevisions({ session, cluster }: Site): Promise<ReadonlyMap<string, number>> {
  const pods = await session.pods(cluster.metadata.name, OLD_SITE_LIMITS).catch((error: unknown) => {
    if (error instanceof KubeError || error instanceof ConnectionError) return [];
    throw error;
  });
  const { texts, failures } = await scrapeMembers(session, pods);
  for (const failure of failures) session.printNote(`warning: ${failure}`);
  return new Map(
    texts.entries().flatMap(([pod, metrics]) => {
      const revision = metricValue(metrics, REVISION_METRIC);
      return revision === undefined ? [] : [[pod, revision] as const];
    }),
  );
}
