import { InvalidArgumentError, Option } from "commander";
import { serviceKind } from "../../kube/kinds.ts";
import { clusterKind } from "../../kube/kvorum-kinds.ts";
import { follow, type Progress } from "../follow.ts";
import type { Session } from "../session.ts";
import {
  LINK_LABEL,
  linkHosts,
  linkService,
  linkServiceName,
  missingLinks,
  PUBLIC_LINK_REMEDY,
  publicLinks,
  type StoredService,
} from "./link-service.ts";
import type { Site } from "./partner-site.ts";

/** The flags of the commands that create link Services. */
export interface LinkFlags {
  readonly annotation?: Readonly<Record<string, string>>;
  readonly timeout?: number;
}

/** Returns the option `--annotation`. */
export function annotationOption(): Option {
  const help = "an annotation for new link Services; may be repeated";
  return new Option("--annotation <key=value>", help).argParser((text, previous: LinkFlags["annotation"]) => {
    const split = text.indexOf("=");
    if (split < 1) throw new InvalidArgumentError("Use KEY=VALUE.");
    return { ...previous, [text.slice(0, split)]: text.slice(split + 1) };
  });
}

/** Gives a cluster's first `count` pods a link Service, and returns their hosts once they have load balancers. */
export async function createLinks(
  session: Session,
  name: string,
  count: number,
  flags: LinkFlags,
): Promise<readonly (string | undefined)[]> {
  await createMissingLinks(session, name, count, flags);
  const services = await awaitLinks(session, name, count, flags);
  const exposed = publicLinks(services);
  if (exposed !== undefined) session.printNote(`warning: ${exposed}. ${PUBLIC_LINK_REMEDY}`);
  return linkHosts(name, count, services);
}

/** Creates the link Services that are missing. An existing one stays as it is, because a change can replace its load balancer. */
export async function createMissingLinks(
  session: Session,
  name: string,
  count: number,
  { annotation = {} }: LinkFlags,
): Promise<void> {
  for (const ordinal of missingLinks(name, count, await listLinks(session, name))) {
    await session.client.create(serviceKind, linkService(session.key(name), ordinal, annotation));
    session.printNote(`service/${linkServiceName(name, ordinal)} created`);
  }
}

/** Returns a cluster's link Services once the first `count` have load balancers. */
export async function awaitLinks(
  session: Session,
  name: string,
  count: number,
  { timeout }: LinkFlags,
): Promise<readonly StoredService[]> {
  let services: readonly StoredService[] = [];
  const progress = async (): Promise<Progress> => {
    services = await listLinks(session, name);
    const hosts = linkHosts(name, count, services);
    const pending = hosts.flatMap((host, ordinal) => (host === undefined ? [linkServiceName(name, ordinal)] : []));
    return pending.length > 0
      ? { state: "Running", message: `waiting for the load balancers of ${pending.join(", ")}` }
      : { state: "Done", message: "" };
  };
  await follow(session, progress, timeout);
  return services;
}

/**
 * Returns the ordinals at which a site has lost its link Service, for example with its namespace. If the primary has no
 * such Service either, the sites are connected in another way.
 */
export async function lostLinks({ session, cluster }: Site, count: number, primary: Site): Promise<readonly number[]> {
  const { metadata, spec } = primary.cluster;
  if (!spec.partner?.hosts || (await listLinks(primary.session, metadata.name)).length === 0) return [];
  return missingLinks(cluster.metadata.name, count, await listLinks(session, cluster.metadata.name));
}

/** Creates a site's lost link Services, and gives the primary the hosts of their new load balancers. */
export async function replaceLinks(site: Site, count: number, primary: Site, flags: LinkFlags): Promise<void> {
  const lost = await lostLinks(site, count, primary);
  if (lost.length === 0) return;
  const [name, other] = [site.cluster.metadata.name, primary.cluster.metadata.name];
  site.session.printNote(
    `If this command stops while it waits for load balancers, put the output of "kubectl kvorum link ${name}" in spec.partner.hosts of ${other}.`,
  );
  const hosts = [...(primary.cluster.spec.partner?.hosts ?? [])];
  for (const [ordinal, host = ""] of (await createLinks(site.session, name, count, flags)).entries())
    if (lost.includes(ordinal) || ordinal >= hosts.length) hosts[ordinal] = host;
  await primary.session.client.mergePatch(clusterKind, primary.session.key(other), { spec: { partner: { hosts } } });
  site.session.printNote(`spec.partner.hosts of ${other} is now ${JSON.stringify(hosts)}: put that in its manifest.`);
}

/** Lists the link Services of a cluster. */
export function listLinks(session: Session, name: string): Promise<readonly StoredService[]> {
  return session.list(serviceKind, { [LINK_LABEL]: name });
}
