import { isSame } from "../../kube/merge-patch.ts";
import type { EtcdUser } from "../../types/user/etcd-user.ts";
import { linkServiceName, missingLinks } from "../standby/link-service.ts";
import { settingLines } from "./merge-settings.ts";
import type { PairPlan, SitePlan } from "./plan-pair.ts";

/** Describes what the command will do, and what it leaves out. */
export function planText(plan: PairPlan, users: readonly EtcdUser[], pruned: readonly EtcdUser[]): string {
  const { primary, standby, ca, changed } = plan;
  const secrets = [...new Set(ca?.targets.map(({ secret }) => secret))];
  const links = [primary, standby].flatMap(newLinks);
  const settingsStep = standby.cluster
    ? `Give ${standby.name} these settings of ${primary.name}, which run with its own site's Secrets:`
    : `Create ${standby.name} with these settings of ${primary.name}, which run with its own site's Secrets:`;
  const steps = [
    ...listed(links, (names) => `Create the internal load balancers ${names}.`),
    ...listed(
      secrets,
      (names) => `Put the CA of ${primary.name}, with its key, into the Secret ${names} of both sites.`,
    ),
    ...connectionStep(primary, standby),
    ...(standby.cluster ? connectionStep(standby, primary) : []),
    ...(standby.cluster && changed.length === 0 ? [] : [[settingsStep, ...standbyChanges(plan)].join("\n")]),
    ...listed(
      pruned.map(({ metadata }) => metadata.name),
      (names) =>
        `Delete the EtcdUsers ${names} of ${standby.name}, with their Secrets, unless ${primary.name} still has their users.`,
    ),
    ...listed(
      users.map(({ metadata }) => metadata.name),
      (names) => `Copy the EtcdUsers ${names}, with any passwords.`,
    ),
    "Wait until a switchover is possible.",
  ];
  const heading = `Plan for the primary ${describe(primary)} and the standby ${describe(standby)}:`;
  return [heading, ...steps.map((step) => `- ${step}`), ...notes(plan)].join("\n");
}

/** Lists the values that the standby gets. */
export function standbyChanges({ standby }: PairPlan): readonly string[] {
  return settingLines(standby.spec, standby.cluster?.spec);
}

function connectionStep({ name, cluster, spec }: SitePlan, partner: SitePlan): readonly string[] {
  const fields = (["partner", "tls"] as const).filter(
    (field) => !isSame(spec[field], cluster?.spec[field]) || (field === "partner" && newLinks(partner).length > 0),
  );
  const effect = "Its members may restart, one at a time. Put the new values into its manifest too";
  return listed(
    fields.map((field) => `spec.${field}`),
    (names) => `Set ${names} of ${name}. ${effect}.`,
  );
}

function notes({ primary, standby, omitted, own, unchecked }: PairPlan): readonly string[] {
  const open = [primary, standby].filter(({ spec }) => !spec.partner?.peers).map(({ name }) => name);
  return [
    ...listed(omitted, (fields) => `Left out, because they belong to the site of ${primary.name}: ${fields}.`),
    ...listed(own, (fields) => `${standby.name} keeps its own ${fields}.`),
    ...listed(
      unchecked,
      (objects) =>
        `You may not read ${objects} in the other site, so the settings that need them are copied unchecked.`,
    ),
    ...(primary.cluster.spec.tls?.issuerRef
      ? [`${primary.name} keeps its CA, but loses spec.tls.issuerRef, so cert-manager will not renew it.`]
      : []),
    ...listed(
      open,
      (names) =>
        `The client and peer ports of ${names} admit every address, and need a certificate. To narrow that, pass --peers.`,
    ),
  ];
}

function newLinks({ name, linkCount, links }: SitePlan): readonly string[] {
  return missingLinks(name, linkCount, links).map((ordinal) => linkServiceName(name, ordinal));
}

function describe({ session, name }: SitePlan): string {
  return `${session.namespace}/${name}${session.context === undefined ? "" : ` (context ${session.context})`}`;
}

function listed(items: readonly string[], sentence: (list: string) => string): readonly string[] {
  return items.length > 0 ? [sentence(items.join(", "))] : [];
}
