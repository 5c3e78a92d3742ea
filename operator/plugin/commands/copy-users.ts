import type { Command } from "commander";
import { followsPartner } from "../../types/cluster/partner-state.ts";
import { parseDuration } from "../flag-values.ts";
import { PluginError } from "../plugin-error.ts";
import type { OpenSession } from "../session.ts";
import { copyUsers, listUsers, pruneOption, type CopyFlags } from "../standby/copy-users.ts";
import { addPartnerContext, openPartner, readPartner, type PartnerFlags } from "../standby/partner-site.ts";

/** Registers `kubectl kvorum copy-users PRIMARY`. */
export function addCopyUsers(program: Command, open: OpenSession): void {
  addPartnerContext(program.command("copy-users"))
    .description("give the standby the primary's EtcdUsers and their passwords")
    .argument("<primary>")
    .addOption(pruneOption())
    .option("--timeout <duration>", "stop waiting for a user after this time (default: no limit)", parseDuration)
    .action(async (name: string, flags: PartnerFlags & CopyFlags) => {
      const session = await open();
      const cluster = await session.cluster(name);
      const standby = await readPartner(await openPartner(open, cluster, flags), cluster);
      // A primary would give its clients' users the copied passwords.
      if (cluster.status?.partner?.role !== "Primary" || !followsPartner(standby.cluster))
        throw new PluginError(`${name} must be the primary, and ${standby.cluster.metadata.name} its standby`);
      if ((await listUsers({ session, cluster })).length === 0) session.printNote(`${name} has no EtcdUsers`);
      await copyUsers({ session, cluster }, standby, flags);
    });
}
