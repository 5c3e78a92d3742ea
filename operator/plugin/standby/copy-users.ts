import { Option } from "commander";
import { deleteObject } from "../../kube/delete-object.ts";
import { secretKind } from "../../kube/kinds.ts";
import type { DesiredKubeObject } from "../../kube/kube-object.ts";
import { userKind } from "../../kube/kvorum-kinds.ts";
import { mergePatch } from "../../kube/merge-patch.ts";
import { findCondition } from "../../types/condition.ts";
import { API_VERSION } from "../../types/kind.ts";
import type { ClusterAddress } from "../../types/names.ts";
import type { EtcdUser } from "../../types/user/etcd-user.ts";
import { matchesSpec } from "../../types/user/matches-spec.ts";
import { userName } from "../../types/user/user-names.ts";
import { follow, reread, WAITING_FOR_OPERATOR, type Progress } from "../follow.ts";
import type { OutputFormat } from "../output.ts";
import { PluginError } from "../plugin-error.ts";
import type { Session } from "../session.ts";
import type { Site } from "./partner-site.ts";

/** The reasons of an EtcdUser that no password can change. */
const FAILURE_REASONS = new Set([
  "NameReserved",
  "NameTaken",
  "NotAllowed",
  "SecretExists",
  "NoAuthority",
  "ClusterPaused",
]);

/** The flags of the commands that copy users. */
export interface CopyFlags {
  readonly prune?: true;
  readonly timeout?: number;
  /** Set if the standard output is taken by objects. */
  readonly output?: OutputFormat;
}

/** Returns the option `--prune`. */
export function pruneOption(): Option {
  return new Option("--prune", "delete the standby's EtcdUsers that the primary does not have, and their Secrets");
}

/** Gives the standby the primary's EtcdUsers and their passwords, and waits until each matches. */
export async function copyUsers(primary: Site, standby: Site, { prune, timeout, output }: CopyFlags): Promise<void> {
  const { session } = primary;
  const { name } = primary.cluster.metadata;
  const users = await listUsers(primary);
  for (const copy of await leftovers(users, standby)) {
    if (isOnlyOwner(copy, users)) session.printNote(onlyOwnerWarning(name, copy));
    else if (prune) await deleteCopy(standby, copy, timeout);
    else session.printNote(`warning: ${leftoverMessage(name, copy)}`);
  }
  for (const user of users) {
    const ready = findCondition(user.status?.conditions, "Ready");
    // After a failover, the standby's site may have the only correct spec and password.
    if (ready?.reason === "Stale")
      session.printNote(`warning: EtcdUser ${user.metadata.name} is not copied: ${ready.message}`);
    else
      session.streams[output ? "stderr" : "stdout"].write(
        `${await copyWithPassword(session, standby, user, timeout)}\n`,
      );
  }
}

/** Throws if the standby has an EtcdUser whose user the primary has deleted. No wait ends that obstacle to a switchover. */
export async function requireNoLeftovers(primary: Site, standby: Site): Promise<void> {
  const users = await listUsers(primary);
  const copy = (await leftovers(users, standby)).find((leftover) => !isOnlyOwner(leftover, users));
  if (copy)
    throw new PluginError(`no switchover is possible, because ${leftoverMessage(primary.cluster.metadata.name, copy)}`);
}

/** Builds the standby's copy of an EtcdUser. */
export function userCopy(
  { metadata, spec }: EtcdUser,
  { name, namespace }: ClusterAddress,
): DesiredKubeObject & Pick<EtcdUser, "spec"> {
  const copy = { metadata: { name: metadata.name, namespace }, spec: { ...spec, clusterRef: { name } } };
  return { apiVersion: API_VERSION, kind: userKind.kind, ...copy };
}

/** Lists the standby's EtcdUsers that are not among the primary's `users`. */
export async function leftovers(users: readonly EtcdUser[], standby: Site): Promise<readonly EtcdUser[]> {
  return (await listUsers(standby)).filter((copy) => !users.some((user) => isSameUser(user, copy)));
}

function leftoverMessage(primary: string, { metadata }: EtcdUser): string {
  return `${primary} has no EtcdUser like the standby's ${metadata.name}: to delete it, pass --prune`;
}

/** Lists the EtcdUsers of a site's cluster, except those that are being deleted. */
export async function listUsers({ session, cluster }: Site): Promise<readonly EtcdUser[]> {
  return (await session.list(userKind)).filter(
    ({ metadata, spec }) => spec.clusterRef.name === cluster.metadata.name && metadata.deletionTimestamp === undefined,
  );
}

/** Compares the names, and the other fields that cannot be changed. */
function isSameUser({ metadata, spec }: EtcdUser, other: EtcdUser): boolean {
  const hasSameLogin = (spec.login === "Password") === (other.spec.login === "Password");
  return metadata.name === other.metadata.name && spec.name === other.spec.name && hasSameLogin;
}

/** Checks whether a user still exists, and only this copy has its spec and its password, as after a rejoin. */
function isOnlyOwner(copy: EtcdUser, users: readonly EtcdUser[]): boolean {
  return (
    matchesSpec(findCondition(copy.status?.conditions, "Ready")) &&
    !users.some((user) => userName(user) === userName(copy))
  );
}

function onlyOwnerWarning(primary: string, copy: EtcdUser): string {
  return (
    `warning: the standby's EtcdUser ${copy.metadata.name} stays, because the user ${userName(copy)} existed at the last comparison: ` +
    `create its EtcdUser for ${primary}. If you have just deleted that, repeat this command in a minute`
  );
}

async function deleteCopy({ session }: Site, copy: EtcdUser, timeoutMs: number | undefined): Promise<void> {
  const { name, uid } = copy.metadata;
  // Its Secret must be gone before a replacement can have one.
  await deleteObject(session.client, userKind, copy, "same-object", { propagation: "Foreground" });
  const progress = async (): Promise<Progress> =>
    (await session.client.find(userKind, session.key(name)))?.metadata.uid === uid
      ? { state: "Running", message: `waiting for the deletion of the standby's EtcdUser ${name}` }
      : { state: "Done", message: `etcduser/${name} deleted` };
  session.streams.stdout.write(`${await follow(session, progress, timeoutMs)}\n`);
}

async function copyWithPassword(
  session: Session,
  standby: Site,
  user: EtcdUser,
  timeoutMs: number | undefined,
): Promise<string> {
  const { metadata, spec, status } = user;
  const ready = findCondition(status?.conditions, "Ready");
  const password = spec.login === "Password" ? await readPassword(session, user) : undefined;
  // Without authentication, neither site issues a Secret.
  if (spec.login === "Password" && password === undefined && ready?.reason !== "AuthDisabled")
    throw new PluginError(`EtcdUser ${metadata.name} of ${spec.clusterRef.name} has no password yet: see its status`);
  const copy = await copyUser(standby, user);
  // Otherwise the standby's AuthDisabled is outdated, as just after authentication was turned on.
  const isAuthDisabled = ready?.reason === "AuthDisabled";
  return follow(session, () => copyPassword(standby.session, copy, password, isAuthDisabled), timeoutMs);
}

async function copyUser({ session, cluster }: Site, user: EtcdUser): Promise<EtcdUser> {
  const key = session.key(user.metadata.name);
  const object = userCopy(user, cluster.metadata);
  const existing = await session.client.find(userKind, key);
  if (!existing) return session.client.create(userKind, object);
  if (existing.spec.clusterRef.name !== cluster.metadata.name)
    throw new PluginError(`the standby's site has an EtcdUser ${key.name} of another cluster: rename one of them`);
  if (!isSameUser(user, existing))
    throw new PluginError(`the standby's EtcdUser ${key.name} has another name or login: to replace it, pass --prune`);
  const patch = mergePatch(existing.spec, object.spec);
  return patch ? session.client.mergePatch(userKind, key, { spec: patch }) : existing;
}

/** Sets the password once the standby's operator has issued the Secret, and returns the state of the user. */
async function copyPassword(
  session: Session,
  user: EtcdUser,
  password: string | undefined,
  isAuthDisabled: boolean,
): Promise<Progress> {
  const { name } = user.metadata;
  const stored = password === undefined ? undefined : await setPassword(session, user, password);
  const { metadata, status } = await reread(session, userKind, user);
  const reported = findCondition(status?.conditions, "Ready");
  const ready = reported?.observedGeneration === metadata.generation ? reported : undefined;
  if (matchesSpec(ready) && stored === password)
    return { state: "Done", message: `etcduser/${name} matches the primary's` };
  const getsNoSecret = isAuthDisabled && ready?.reason === "AuthDisabled" && stored === undefined;
  const state = getsNoSecret || FAILURE_REASONS.has(ready?.reason ?? "") ? "Failed" : "Running";
  return { state, message: `EtcdUser ${name}: ${ready?.message ?? WAITING_FOR_OPERATOR.message}` };
}

/** Writes an encoded password into an EtcdUser's Secret, if that has been issued. Returns the one that it had. */
export async function setPassword(session: Session, user: EtcdUser, password: string): Promise<string | undefined> {
  const stored = await readPassword(session, user);
  if (stored !== undefined && stored !== password)
    await session.client.mergePatch(secretKind, session.key(user.metadata.name), { data: { password } });
  return stored;
}

/** Returns the encoded password. A Secret of the same name that has another owner does not count. */
async function readPassword(session: Session, { metadata }: EtcdUser): Promise<string | undefined> {
  const secret = await session.client.find(secretKind, session.key(metadata.name));
  const isOwned = secret?.metadata.ownerReferences?.some(({ uid }) => uid === metadata.uid);
  return isOwned ? secret?.data?.["password"] : undefined;
}
