import { isDeepStrictEqual } from "node:util";
import type { Command } from "commander";
import { secretKind } from "../../kube/kinds.ts";
import { userKind } from "../../kube/kvorum-kinds.ts";
import { followsPartner } from "../../types/cluster/partner-state.ts";
import { findCondition } from "../../types/condition.ts";
import type { EtcdUser } from "../../types/user/etcd-user.ts";
import { parseDuration } from "../flag-values.ts";
import { follow, reread, WAITING_FOR_OPERATOR, type Progress } from "../follow.ts";
import { PluginError } from "../plugin-error.ts";
import type { OpenSession, Session } from "../session.ts";
import { addPartnerContext, openPartner, readPartner, type PartnerFlags, type Site } from "../standby/partner-site.ts";

/** The reasons of an EtcdUser that no password can change. */
const FAILURE_REASONS = new Set(["NameReserved", "NameTaken", "SecretExists", "NoAuthority", "ClusterPaused"]);

interface Flags extends PartnerFlags {
  readonly timeout?: number;
}

/** Registers `kubectl kvorum copy-users PRIMARY`. */
export function addCopyUsers(program: Command, open: OpenSession): void {
  addPartnerContext(program.command("copy-users"))
    .description("give the standby the primary's EtcdUsers and their passwords")
    .argument("<primary>")
    .option("--timeout <duration>", "stop waiting for a user after this time (default: no limit)", parseDuration)
    .action(async (name: string, flags: Flags) => {
      const session = await open();
      const cluster = await session.cluster(name);
      const standby = await readPartner(await openPartner(open, cluster, flags), cluster);
      // A primary would give its clients' users the copied passwords.
      if (cluster.status?.partner?.role !== "Primary" || !followsPartner(standby.cluster))
        throw new PluginError(`${name} must be the primary, and ${standby.cluster.metadata.name} its standby`);
      const users = (await session.list(userKind)).filter(
        ({ metadata, spec }) => spec.clusterRef.name === name && metadata.deletionTimestamp === undefined,
      );
      if (users.length === 0) session.printNote(`${name} has no EtcdUsers`);
      for (const user of users) {
        const password = user.spec.login === "Password" ? await readPassword(session, user) : undefined;
        if (user.spec.login === "Password" && password === undefined)
          throw new PluginError(`EtcdUser ${user.metadata.name} of ${name} has no password yet: see its status`);
        const copy = await copyUser(standby, user);
        const result = await follow(session, () => copyPassword(standby.session, copy, password), flags.timeout);
        session.streams.stdout.write(`${result}\n`);
      }
    });
}

async function copyUser({ session, cluster }: Site, { metadata: { name }, spec }: EtcdUser): Promise<EtcdUser> {
  const object = { metadata: session.key(name), spec: { ...spec, clusterRef: { name: cluster.metadata.name } } };
  const existing = await session.client.find(userKind, session.key(name));
  if (existing && !isDeepStrictEqual(existing.spec, object.spec))
    throw new PluginError(`the standby's site has an EtcdUser ${name} with another spec: correct or delete it`);
  return existing ?? session.client.create(userKind, object);
}

/** Sets the password once the standby's operator has issued the Secret, and returns the state of the user. */
async function copyPassword(session: Session, user: EtcdUser, password: string | undefined): Promise<Progress> {
  const { name } = user.metadata;
  const stored = password === undefined ? undefined : await readPassword(session, user);
  if (stored !== undefined && stored !== password)
    await session.client.mergePatch(secretKind, session.key(name), { data: { password } });
  const ready = findCondition((await reread(session, userKind, user)).status?.conditions, "Ready");
  if (ready?.status === "True" && stored === password)
    return { state: "Done", message: `etcduser/${name} matches the primary's` };
  const state = FAILURE_REASONS.has(ready?.reason ?? "") ? "Failed" : "Running";
  return { state, message: `EtcdUser ${name}: ${ready?.message ?? WAITING_FOR_OPERATOR}` };
}

/** Returns the encoded password. A Secret of the same name that has another owner does not count. */
async function readPassword(session: Session, { metadata }: EtcdUser): Promise<string | undefined> {
  const secret = await session.client.find(secretKind, session.key(metadata.name));
  const isOwned = secret?.metadata.ownerReferences?.some(({ uid }) => uid === metadata.uid);
  return isOwned ? secret?.data?.["password"] : undefined;
}
