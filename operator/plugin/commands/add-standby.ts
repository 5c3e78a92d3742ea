import { isIP } from "node:net";
import { InvalidArgumentError, type Command } from "commander";
import { isFault } from "../../kube/kube-error.ts";
import { clusterKind } from "../../kube/kvorum-kinds.ts";
import { isSame, mergePatch } from "../../kube/merge-patch.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import { backupAdvice } from "../add-standby/backup-advice.ts";
import { clusterManifest, siteManifests } from "../add-standby/pair-manifests.ts";
import { pairJoinProgress, switchoverReadiness } from "../add-standby/pair-progress.ts";
import { ANY_PEER, type SpecFlags } from "../add-standby/pair-specs.ts";
import { planPair, type PairPlan, type SitePlan } from "../add-standby/plan-pair.ts";
import { planText, standbyChanges } from "../add-standby/plan-text.ts";
import { confirm } from "../change.ts";
import { parseDuration } from "../flag-values.ts";
import { follow, rereadCluster, type Progress } from "../follow.ts";
import { outputOption, serialize, type OutputFormat } from "../output.ts";
import { PluginError } from "../plugin-error.ts";
import type { OpenSession } from "../session.ts";
import {
  copyUsers,
  leftovers,
  listUsers,
  pruneOption,
  requireNoLeftovers,
  type CopyFlags,
} from "../standby/copy-users.ts";
import { annotationOption, awaitLinks, createMissingLinks, type LinkFlags } from "../standby/create-links.ts";
import { PUBLIC_LINK_REMEDY, publicLinks } from "../standby/link-service.ts";
import { addNewPartner, openNewPartner, type NewPartnerFlags, type Site } from "../standby/partner-site.ts";
import { caSecretOption, writeSharedCA, type CAFlags } from "../standby/shared-ca.ts";
import type { EtcdUser } from "../../types/user/etcd-user.ts";

interface Flags extends NewPartnerFlags, SpecFlags, CAFlags, LinkFlags, CopyFlags {
  readonly dryRun?: true;
  readonly site?: string;
  readonly output?: OutputFormat;
  readonly yes?: true;
}

/** Registers `kubectl kvorum add-standby PRIMARY`. */
export function addAddStandby(program: Command, open: OpenSession): void {
  addNewPartner(program.command("add-standby"))
    .description("create or update a standby with the primary's CA, settings and users")
    .argument("<primary>")
    .option(
      "--peers <cidr>",
      'admit only this range to both sites\' NetworkPolicies, or "any"; may be repeated',
      collectRange,
    )
    .option("--storage-class <name>", "a new standby's StorageClass (default: the primary's if it exists there)")
    .addOption(annotationOption())
    .addOption(caSecretOption())
    .addOption(pruneOption())
    .option("--dry-run", "print each site's manifests, without Secrets, and change nothing")
    .option("--site <name>", "with --dry-run, print only the manifests of this EtcdCluster's site")
    .addOption(outputOption())
    .option("--timeout <duration>", "stop waiting for a step after this time (default: no limit)", parseDuration)
    .option("-y, --yes", "do not ask on a terminal")
    .action((name: string, flags: Flags) => addStandby(open, name, flags));
}

/** Every step compares a site with its plan, so a second run continues wherever the first has stopped. */
async function addStandby(open: OpenSession, name: string, flags: Flags): Promise<void> {
  if (!flags.dryRun && (flags.output ?? flags.site)) throw new PluginError("--output and --site need --dry-run");
  const session = await open();
  const other = await openNewPartner(open, name, await session.cluster(name), flags);
  const readPlan = (): Promise<PairPlan> => planPair({ session, name }, other, flags);
  const plan = await readPlan();
  const users = await listUsers(plan.primary);
  const { cluster } = plan.standby;
  if (!flags.dryRun && !cluster) await requireAccepted(plan.standby);
  const pruned = flags.prune && cluster ? await leftovers(users, { ...other, cluster }) : [];
  session.printNote(planText(plan, users, pruned));
  if (flags.dryRun) printManifests(plan, users, flags);
  else {
    if (!flags.yes && "isTTY" in session.streams.stdin && session.streams.stdin.isTTY) await confirm(session);
    const sites = [plan.primary, plan.standby].filter(({ linkCount }) => linkCount > 0);
    for (const site of sites) await createMissingLinks(site.session, site.name, site.linkCount, flags);
    for (const site of sites) await awaitLinks(site.session, site.name, site.linkCount, flags);
    // The question and the load balancers can take long enough for the sites to change.
    const current = await readPlan();
    if (!isSame(standbyChanges(current), standbyChanges(plan)))
      throw new PluginError(
        "the settings have changed since the plan was shown: repeat this command, and check its plan",
      );
    await connectSites(current, flags);
  }
  session.printNote(await backupAdvice(plan.primary, plan.standby));
}

/** Finds out before the first write whether the other Kubernetes would reject the standby. */
async function requireAccepted(standby: SitePlan): Promise<void> {
  const { client, namespace } = standby.session;
  await client.dryRunCreate(clusterKind, clusterManifest(standby)).catch((error: unknown) => {
    if (!isFault(error, "NotFound")) throw error;
    throw new PluginError(`the other site needs the operator and the namespace ${namespace}: ${error.message}`);
  });
}

async function connectSites(plan: PairPlan, flags: Flags): Promise<void> {
  const { session } = plan.primary;
  for (const { spec, links } of [plan.primary, plan.standby]) {
    const exposed = spec.partner?.peers ? undefined : publicLinks(links);
    if (exposed !== undefined) throw new PluginError(`${exposed}. ${PUBLIC_LINK_REMEDY}`);
  }
  if (plan.ca) await writeSharedCA(plan.ca.targets, plan.ca.data);
  const [primary, standby] = [await writeSite(plan.primary), await writeSite(plan.standby)];
  const followPair = (
    progress: (primary: EtcdCluster, standby: EtcdCluster) => Progress,
    check?: () => Promise<void>,
  ) => {
    const poll = async (): Promise<Progress> => {
      await check?.();
      return progress(
        await rereadCluster(session, primary.cluster),
        await rereadCluster(standby.session, standby.cluster),
      );
    };
    return follow(session, poll, flags.timeout).catch((error: unknown) => {
      if (error instanceof PluginError) session.printNote("To continue, repeat this command.");
      throw error;
    });
  };
  await followPair(pairJoinProgress);
  await copyUsers(primary, standby, flags);
  session.streams.stdout.write(
    `${await followPair(switchoverReadiness, () => requireNoLeftovers(primary, standby))}\n`,
  );
}

async function writeSite(site: SitePlan): Promise<Site> {
  const { session, name, cluster, spec, annotations } = site;
  const report = (verb: string): void => void session.streams.stdout.write(`etcdcluster/${name} ${verb}\n`);
  if (!cluster) {
    const created = await session.client.create(clusterKind, clusterManifest(site));
    report("created");
    return { session, cluster: created };
  }
  const current = cluster.metadata.annotations ?? {};
  const patch = mergePatch(
    { metadata: { annotations: current }, spec: cluster.spec },
    { metadata: { annotations: { ...current, ...annotations } }, spec },
  );
  if (patch) await session.client.mergePatch(clusterKind, session.key(name), patch);
  report(patch ? "patched" : "unchanged");
  return { session, cluster };
}

function printManifests({ primary, standby }: PairPlan, users: readonly EtcdUser[], flags: Flags): void {
  const { site: only, output = "yaml" } = flags;
  const sites = [primary, standby].filter(({ name }) => name === (only ?? name));
  if (sites.length === 0) throw new PluginError(`--site must be ${primary.name} or ${standby.name}`);
  for (const site of sites) {
    const heading = output === "yaml" ? `---\n# The site of ${site.name}\n` : "";
    site.session.streams.stdout.write(
      heading + serialize(siteManifests(site, site === standby ? users : [], flags), output),
    );
  }
  const { session } = primary;
  if (sites.some(({ spec, linkCount }) => linkCount > 0 && !spec.partner?.hosts))
    session.printNote(
      "spec.partner.hosts is missing: apply only the Services, and repeat this command once they have addresses.",
    );
  session.printNote(
    'The manifests hold no Secret: run "kubectl kvorum share-ca" before you apply them, and "copy-users" afterwards.',
  );
}

function collectRange(text: string, previous: readonly string[] = []): readonly string[] {
  if (previous.length > 0 && [...previous, text].includes(ANY_PEER))
    throw new InvalidArgumentError(`Use either ranges or --peers ${ANY_PEER}.`);
  if (text === ANY_PEER) return [text];
  const [, address = "", bits] = /^(.+)\/(\d{1,3})$/.exec(text) ?? [];
  if (isIP(address) === 0 || Number(bits) > (isIP(address) === 4 ? 32 : 128))
    throw new InvalidArgumentError("Use a range such as 10.0.0.0/16.");
  return [...previous, text];
}
