import { isDeepStrictEqual } from "node:util";
import { secretData } from "../../certificates/secret-data.ts";
import { deleteObject } from "../../kube/delete-object.ts";
import { secretKind } from "../../kube/kinds.ts";
import { KubeError } from "../../kube/kube-error.ts";
import { ownerReference } from "../../resources/owned-metadata.ts";
import { REVOCATIONS_KEY, revocationsSecretName, type AllowedUser } from "../../types/user/revocations.ts";
import { userName } from "../../types/user/user-names.ts";
import { confirm, type ChangeFlags } from "../change.ts";
import { PluginError } from "../plugin-error.ts";
import { ignoreForbidden } from "../status/stale-status.ts";
import { listUsers, setPassword } from "./copy-users.ts";
import { partnerName } from "./failover-advice.ts";
import type { Site } from "./partner-site.ts";
import { readAccess, type SiteAccess } from "./read-access.ts";

/** A site, and the users of its own EtcdUsers. A standby without its primary cannot read the users in its data. */
export interface SiteWithUsers extends Site {
  readonly users: readonly AllowedUser[];
}

/** Reads a site's users, if there is an old primary to compare them with. */
export async function withUsers(site: Site, allowed: SiteAccess | string): Promise<SiteWithUsers> {
  const own = typeof allowed === "string" ? allowed : await readAccess(site, { omitsStale: false });
  return { ...site, users: typeof own === "string" ? [] : own.users };
}

/** Says which access a failover takes away. A string is the reason why the old primary was not read. */
export function revocationPlan(site: SiteWithUsers, allowed: SiteAccess | string): readonly string[] {
  const other = partnerName(site.cluster);
  if (typeof allowed === "string")
    return [`Logins that ${other} has revoked since the last sync will still work, because ${allowed}.`];
  return [
    `The users keep only the access that the EtcdUsers of ${other} allow, and get their passwords. Users that ${other} has deleted are deleted.`,
    ...differences(site, allowed),
  ];
}

/**
 * Asks for the confirmation of a failover. Returns the users that a person revokes although no deletion is recorded: those
 * of `--revoke`, or else those of the answers.
 */
export async function confirmRevocations(
  site: SiteWithUsers,
  allowed: SiteAccess | string,
  { revoke, yes, dryRun }: ChangeFlags & { readonly revoke?: readonly string[] },
): Promise<readonly string[]> {
  const undecided = undecidedUsers(site, allowed);
  const unknown = revoke?.find((name) => !undecided.includes(name));
  if (unknown !== undefined)
    throw new PluginError(
      `--revoke names ${unknown}, but only these users are in doubt: ${undecided.join(", ") || "none"}`,
    );
  const open = revoke ? [] : undecided;
  if (yes || dryRun) {
    if (open.length > 0) site.session.printNote(`These users stay, unless --revoke names them: ${open.join(", ")}.`);
    return revoke ?? [];
  }
  const questions = open.map((name) => `Has ${partnerName(site.cluster)} deleted the user ${name}?`);
  const answers = await confirm(site.session, questions);
  return revoke ?? open.filter((_, index) => answers[index]);
}

/** Warns of what may be a revocation in a site that is fenced only now. The new primary may have changed it instead. */
export async function lateRevocations(site: Site, allowed: SiteAccess | string): Promise<readonly string[]> {
  const lines = typeof allowed === "string" ? [] : differences(await withUsers(site, allowed), allowed);
  const { name } = site.cluster.metadata;
  const warning = `warning: ${name} has kept its logins. If ${partnerName(site.cluster)} has revoked these, do so in ${name} too:`;
  return lines.length > 0 ? [warning, ...lines] : [];
}

/**
 * Gives the standby's operator the access that the old primary allowed, for the current outage. Without it, this only
 * removes the record of an earlier attempt.
 */
export async function recordRevocations(
  { session, cluster }: Site,
  allowed: SiteAccess | string,
  revoked: readonly string[],
): Promise<void> {
  const key = session.key(revocationsSecretName(cluster.metadata.name));
  try {
    const earlier = await session.client.find(secretKind, key).catch(ignoreForbidden);
    if (earlier) await deleteObject(session.client, secretKind, earlier, "same-object");
    if (typeof allowed === "string") return;
    const deleted = [...allowed.deleted, ...revoked];
    const text = JSON.stringify({ quorumLostAt: cluster.status?.quorumLostAt, ...allowed, deleted });
    // Blocking the cluster's deletion would need a further permission.
    const metadata = { ...key, ownerReferences: [{ ...ownerReference(cluster), blockOwnerDeletion: false }] };
    const secret = { metadata, data: secretData({ [REVOCATIONS_KEY]: text }) };
    await session.client.create(secretKind, secret);
  } catch (error) {
    if (!(error instanceof KubeError)) throw error;
    const remedy = "repeat the command, or pass --keep-logins to fail over without them";
    throw new PluginError(`cannot record the revocations: ${error.message}: ${remedy}`, { cause: error });
  }
}

/** Gives the standby's Secrets the passwords that their users are about to get. A refusal must not stop the failover. */
export async function copyPasswords(site: SiteWithUsers, allowed: SiteAccess): Promise<void> {
  const { session } = site;
  const changed = allowed.users.filter((user) => user.password && user.password !== findUser(site, user)?.password);
  if (changed.length === 0) return;
  for (const user of (await listUsers(site).catch(ignoreForbidden)) ?? []) {
    const password = changed.find(({ name }) => name === userName(user))?.password;
    if (password === undefined) continue;
    await setPassword(session, user, Buffer.from(password).toString("base64")).catch((error: unknown) => {
      if (!(error instanceof KubeError)) throw error;
      const remedy = `copy its password from the site of ${partnerName(site.cluster)}`;
      session.printNote(`warning: the Secret ${user.metadata.name} may be outdated (${error.message}): ${remedy}`);
    });
  }
}

/** Compares the EtcdUsers of the two sites. */
function differences(site: SiteWithUsers, allowed: SiteAccess): readonly string[] {
  const other = partnerName(site.cluster);
  const list = (text: string, differs: (user: AllowedUser, old: AllowedUser | undefined) => boolean): string[] => {
    const names = site.users.filter((user) => differs(user, findUser(allowed, user))).map(({ name }) => name);
    return names.length > 0 ? [`  ${text} in ${other}: ${names.join(", ")}`] : [];
  };
  const turnsAuthOn = allowed.isAuthEnabled && site.cluster.status?.auth?.enabled !== true;
  return [
    ...list("deleted", ({ name }) => allowed.deleted.includes(name)),
    ...list("no EtcdUser and no recorded deletion", (user) => isUndecided(allowed, user)),
    ...list("another password", ({ password }, old) => (old?.password ?? password) !== password),
    ...list("other permissions", ({ access }, old) => !isDeepStrictEqual(old?.access ?? access, access)),
    ...(turnsAuthOn ? [`  authentication is on in ${other}`] : []),
  ];
}

/** Lists the users that have an EtcdUser only in the standby's site. It may never have been copied, so they stay. */
function undecidedUsers({ users }: SiteWithUsers, allowed: SiteAccess | string): readonly string[] {
  if (typeof allowed === "string") return [];
  return users.filter((user) => isUndecided(allowed, user)).map(({ name }) => name);
}

function isUndecided(allowed: SiteAccess, user: AllowedUser): boolean {
  return !findUser(allowed, user) && !allowed.deleted.includes(user.name);
}

function findUser({ users }: Pick<SiteAccess, "users">, { name }: AllowedUser): AllowedUser | undefined {
  return users.find((user) => user.name === name);
}
