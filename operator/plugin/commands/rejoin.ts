import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Command } from "commander";
import type { KubeMeta } from "../../kube/kube-object.ts";
import { clusterKind } from "../../kube/kvorum-kinds.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import { findCondition } from "../../types/condition.ts";
import { addChangeFlags, makeChange, type ChangeFlags, type Write } from "../change.ts";
import { clusterProgress, reread, type Progress } from "../follow.ts";
import { serialize } from "../output.ts";
import { PluginError } from "../plugin-error.ts";
import type { OpenSession, Session } from "../session.ts";
import { addPartnerContext, openPartner, readPartner, type PartnerFlags, type Site } from "../standby/partner-site.ts";
import { onlyCopyRisk, requireDispensable, requireHosts, requireServingPrimary } from "../standby/rejoin-checks.ts";
import { removeSite, siteClaims } from "../standby/remove-site.ts";
import { sharedCAData, writeSharedCA } from "../standby/shared-ca.ts";

interface Flags extends ChangeFlags, PartnerFlags {
  readonly discardWrites?: true;
}

/** Registers `kubectl kvorum rejoin CLUSTER`. */
export function addRejoin(program: Command, open: OpenSession): void {
  const command = addPartnerContext(program.command("rejoin"))
    .description("delete a site's volumes, and create it again as the standby of its partner")
    .argument("<cluster>")
    .option("--discard-writes", "continue although the site may hold the only copy of writes");
  addChangeFlags(command).action((name: string, flags: Flags) => rejoin(open, name, flags));
}

async function rejoin(open: OpenSession, name: string, flags: Flags): Promise<void> {
  const session = await open();
  const cluster = await session.cluster(name);
  const other = await openPartner(open, cluster, flags);
  const primary = await checkSites({ session, cluster }, other, flags);
  const claims = (await siteClaims(session, name)).map(({ metadata }) => metadata.name).join(", ");
  const object = standbyManifest(cluster);
  let saved: string | undefined;
  await makeChange(session, flags, {
    dataLossWarning:
      `This deletes ${describeData(cluster)} with its PVCs (${claims || "none"}), and creates it again as a standby.\n` +
      `It gets the data and the CA of ${describeData(primary.cluster)} in the context ${flags.partnerContext}.\n${describeLoss(cluster, primary.cluster)}`,
    prepare: async () => {
      // The question may have been open for a long time.
      const site = { session, cluster: await reread(session, clusterKind, cluster) };
      await copyCA(await checkSites(site, other, flags), site);
      saved = mkdtempSync(join(tmpdir(), "kvorum-rejoin-"));
      writeFileSync(join(saved, "cluster.yaml"), serialize(object, "yaml"));
      session.printNote(
        `If this command stops before it has created ${name}, apply ${saved}/cluster.yaml and repeat it.`,
      );
      await removeSite(site, async () => requireServingPrimary(await readPartner(other, cluster)), flags.timeout);
    },
    writes: [{ kind: clusterKind, object }],
    progress: async () => joinProgress(await session.cluster(name)),
  });
  if (saved !== undefined) rmSync(saved, { recursive: true });
}

/** Returns the primary, or throws if the site's volumes must stay. */
async function checkSites(site: Site, other: Session, { discardWrites }: Flags): Promise<Site> {
  const primary = await readPartner(other, site.cluster);
  await requireServingPrimary(primary);
  await requireDispensable(site, primary.cluster);
  requireHosts(site.cluster, primary.cluster);
  const claims = await siteClaims(site.session, site.cluster.metadata.name);
  const risk = onlyCopyRisk(site.cluster, primary.cluster, claims);
  if (risk === undefined || discardWrites) return primary;
  throw new PluginError(
    `${site.cluster.metadata.name} may hold the only copy of writes, because ${risk}. ` +
      "To keep them, see docs/runbooks/partner-diverged.md. To give them up, pass --discard-writes",
  );
}

function describeData({ metadata: { name }, status: { clusterID, highestRevision } = {} }: EtcdCluster): string {
  return `${name} (cluster ID ${clusterID ?? "unknown"}, last seen revision ${String(highestRevision ?? "unknown")})`;
}

/** The operator records revisions from time to time, so the count is a lower bound. */
function describeLoss({ metadata: { name }, status }: EtcdCluster, primary: EtcdCluster): string {
  const { formerClusterID, revision } = primary.status?.lastFailover ?? {};
  if (revision === undefined || formerClusterID !== status?.clusterID) return "All other writes are lost.";
  const later = (status?.highestRevision ?? 0) - revision;
  const count = later > 0 ? `at least ${String(later)}` : "none observed";
  return `The failover has kept the writes up to revision ${String(revision)}. The later writes of ${name} are lost (${count}).`;
}

/** The primary's CA may have been replaced while the site was away. */
async function copyCA(primary: Site, { session, cluster: { metadata, spec } }: Site): Promise<void> {
  const secret = spec.tls?.authoritySecretRef?.name;
  if (secret === undefined || !primary.cluster.spec.tls?.authoritySecretRef) return;
  await writeSharedCA([{ session, cluster: metadata.name, secret }], await sharedCAData(primary));
}

/** Returns the EtcdCluster without its fence, and without the requests that concerned its old data. */
function standbyManifest({ apiVersion, kind, metadata, spec, status }: EtcdCluster): Write["object"] {
  const { name, namespace, labels, annotations, ownerReferences }: KubeMeta = metadata;
  const { paused: _paused, recovery: _recovery, ignoreSuccessor: _ignored, bootstrap: request, ...rest } = spec;
  const { adopt: _adopt, ...bootstrap } = request ?? {};
  const manifest = {
    apiVersion,
    kind,
    metadata: { name, namespace: namespace ?? "", labels, annotations, ownerReferences },
    spec: {
      ...rest,
      replicas: spec.replicas || status?.voters,
      ...(Object.keys(bootstrap).length > 0 && { bootstrap }),
    },
  };
  return manifest;
}

function joinProgress(cluster: EtcdCluster): Progress {
  const { role, name } = cluster.status?.partner ?? {};
  const isInSync = role === "Standby" && findCondition(cluster.status?.conditions, "StandbyInSync")?.status === "True";
  return clusterProgress(
    cluster,
    [],
    isInSync ? `${cluster.metadata.name} is the standby of ${String(name)}` : undefined,
  );
}
