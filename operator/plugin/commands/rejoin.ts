import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Option, type Command } from "commander";
import { shellQuote } from "../../../server/cli/io/shell-quote.ts";
import type { KubeMeta } from "../../kube/kube-object.ts";
import { clusterKind } from "../../kube/kvorum-kinds.ts";
import { CLUSTER_NAME_MAX, type EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import { addChangeFlags, makeChange, timestampedName, type ChangeFlags, type Write } from "../change.ts";
import { chooseStore, STORE_HELP } from "../choose-store.ts";
import { reread } from "../follow.ts";
import { serialize } from "../output.ts";
import { PluginError } from "../plugin-error.ts";
import { wayBack, type SavedData } from "../replaced-data.ts";
import type { OpenSession, Session } from "../session.ts";
import { copyUsers } from "../standby/copy-users.ts";
import { ownFlags } from "../standby/failover-advice.ts";
import { annotationOption, lostLinks, replaceLinks, type LinkFlags } from "../standby/create-links.ts";
import { joinProgress } from "../standby/join-progress.ts";
import { linkServiceName } from "../standby/link-service.ts";
import { addPartnerContext, openPartner, readPartner, type PartnerFlags, type Site } from "../standby/partner-site.ts";
import { onlyCopyRisk, requireDispensable, requireHosts, requireServingPrimary } from "../standby/rejoin-checks.ts";
import { removeSite, siteClaims } from "../standby/remove-site.ts";
import { claimsWithData, notSavedError, saveSite } from "../standby/save-site.ts";
import { sharedCAData, writeSharedCA } from "../standby/shared-ca.ts";

interface Flags extends ChangeFlags, PartnerFlags, LinkFlags {
  readonly store?: string;
  readonly discardWrites?: true;
}

/** Registers `kubectl kvorum rejoin CLUSTER`. */
export function addRejoin(program: Command, open: OpenSession): void {
  const command = addPartnerContext(program.command("rejoin"))
    .description("save and delete a site's volumes, and create it again as the standby of its partner")
    .argument("<cluster>")
    .option("--store <name>", `where the site's data is saved: ${STORE_HELP}`)
    .addOption(new Option("--discard-writes", "delete the site's data without a snapshot").conflicts("store"))
    .addOption(annotationOption());
  addChangeFlags(command).action((name: string, flags: Flags) => rejoin(open, name, flags));
}

async function rejoin(open: OpenSession, name: string, flags: Flags): Promise<void> {
  const session = await open();
  const cluster = await session.cluster(name);
  const other = await openPartner(open, cluster, flags);
  const original = { session, cluster };
  const primary = await checkSites(original, other);
  const store = await storeFor(original, flags);
  const object = standbyManifest(cluster);
  let folder: string | undefined;
  let saved: readonly SavedData[] = [];
  const prepare = async (): Promise<void> => {
    // Both the question and the backups can take a long time.
    const current = async (): Promise<Site> => ({ session, cluster: await reread(session, clusterKind, cluster) });
    const site = await current();
    await checkSites(site, other);
    if (store !== undefined) saved = await saveSite(site, store, flags.timeout);
    await copyCA(await checkSites(await current(), other), site);
    folder = mkdtempSync(join(tmpdir(), "kvorum-rejoin-"));
    writeFileSync(join(folder, "cluster.yaml"), serialize(object, "yaml"));
    session.printNote(
      `If this command stops before it has created ${name}, apply ${folder}/cluster.yaml and repeat it.`,
    );
    await removeSite(site, async () => requireServingPrimary(await readPartner(other, cluster)), flags.timeout);
    // New hosts restart the primary's members, so they come after the last check that it serves.
    await replaceLinks(site, replicasOf(cluster), await readPartner(other, cluster), flags);
  };
  try {
    await makeChange(session, flags, {
      dataLossWarning: await warning(original, primary, store, flags),
      prepare,
      writes: [{ kind: clusterKind, object }],
      progress: async () => joinProgress(await session.cluster(name)),
    });
    if (folder !== undefined) rmSync(folder, { recursive: true });
    if (!flags.dryRun) await bringUsers(primary, original, flags);
  } finally {
    printSaved(original, saved, flags);
  }
}

/** A standby's operator issues Secrets only once the site has joined. */
async function bringUsers(primary: Site, site: Site, flags: Flags): Promise<void> {
  const { session, cluster } = site;
  const contexts = `${ownFlags(primary.session)} --partner-context ${shellQuote(session.context ?? "CONTEXT")}`;
  const command = `kubectl kvorum copy-users ${primary.cluster.metadata.name}${contexts}`;
  const advice = `To give ${cluster.metadata.name} the EtcdUsers of its primary, run "${command}".`;
  if (!flags.wait) return session.printNote(advice);
  await copyUsers(primary, site, flags).catch((error: unknown) => {
    session.printNote(advice);
    throw error;
  });
}

/** Returns the primary, or throws if the site's volumes must stay. */
async function checkSites(site: Site, other: Session): Promise<Site> {
  const primary = await readPartner(other, site.cluster);
  await requireServingPrimary(primary);
  await requireDispensable(site, primary.cluster);
  requireHosts(site.cluster, primary.cluster);
  return primary;
}

/** Returns the store for the site's data, or undefined if there is nothing to save. */
async function storeFor({ session, cluster }: Site, { store, discardWrites }: Flags): Promise<string | undefined> {
  const { name } = cluster.metadata;
  if (discardWrites || claimsWithData(cluster, await siteClaims(session, name)).length === 0) return undefined;
  return chooseStore(session, name, store).catch((error: unknown) => {
    throw error instanceof PluginError ? notSavedError(name, error.message) : error;
  });
}

async function warning(site: Site, primary: Site, store: string | undefined, flags: Flags): Promise<string> {
  const { session, cluster } = site;
  const [name, other] = [cluster.metadata.name, primary.cluster.metadata.name];
  const claims = await siteClaims(session, name);
  const names = claims.map(({ metadata }) => metadata.name).join(", ");
  const filled = claimsWithData(cluster, claims);
  const risk = onlyCopyRisk(cluster, primary.cluster, filled);
  const data = [
    ...laterWrites(cluster, primary.cluster),
    ...(risk === undefined ? [] : [`${name} may hold the only copy of writes, because ${risk}.`]),
    store === undefined
      ? `No snapshot is taken, so every write that ${other} lacks is lost.`
      : `The data of ${name} is first saved in the EtcdBackupStore ${store}.`,
  ];
  const links = (await lostLinks(site, replicasOf(cluster), primary)).map((ordinal) => linkServiceName(name, ordinal));
  const linking = `It creates the load balancers ${links.join(", ")}, and gives their hosts to ${other}, which then restarts its members one at a time.`;
  return [
    `This deletes ${describeData(cluster)} with its PVCs (${names || "none"}), and creates it again as a standby.`,
    `It gets the data, the CA and the EtcdUsers of ${describeData(primary.cluster)} in the context ${flags.partnerContext}.`,
    ...(filled.length > 0 ? data : []),
    ...(links.length > 0 ? [linking] : []),
  ].join("\n");
}

function describeData({ metadata: { name }, status: { clusterID, highestRevision } = {} }: EtcdCluster): string {
  return `${name} (cluster ID ${clusterID ?? "unknown"}, last seen revision ${String(highestRevision ?? "unknown")})`;
}

/** The operator records revisions from time to time, so the count is a lower bound. */
function laterWrites({ metadata: { name }, status }: EtcdCluster, primary: EtcdCluster): readonly string[] {
  const { formerClusterID, revision } = primary.status?.lastFailover ?? {};
  if (revision === undefined || formerClusterID !== status?.clusterID) return [];
  const later = (status?.highestRevision ?? 0) - revision;
  const count = later > 0 ? `at least ${String(later)}` : "their number is unknown";
  return [
    `${primary.metadata.name} has the writes up to revision ${String(revision)}, and lacks the later ones of ${name} (${count}).`,
  ];
}

/** Names the snapshots even if the command fails, because the volumes may be gone by then. */
function printSaved({ session, cluster }: Site, [best, ...others]: readonly SavedData[], { output }: Flags): void {
  if (!best) return;
  const { name } = cluster.metadata;
  for (const { backup, revision } of others)
    session.printNote(`The EtcdBackup ${backup}, at revision ${String(revision)}, may have other writes of ${name}.`);
  const { stdout, stderr } = session.streams;
  (output ? stderr : stdout).write(`${wayBack(session, name, best, timestampedName(name, CLUSTER_NAME_MAX))}\n`);
}

function replicasOf({ spec, status }: EtcdCluster): number {
  return spec.replicas || (status?.voters ?? 0);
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
