import { Command } from "commander";
import { COMMANDS } from "../../operator/plugin/plugin-command.ts";
import { prose, table } from "../reference/markdown.ts";

/** Where the manual describes each command, relative to docs/operator/plugin.md. */
const PAGES: Readonly<Record<string, string>> = {
  status: "#status",
  etcdctl: "#etcdctl",
  backup: "backup.md",
  restore: "restore.md",
  audit: "#audit",
  undo: "#undo",
  import: "move-in.md#import",
  recover: "../runbooks/quorum-lost.md#recover",
  "add-standby": "standby.md#add-a-standby",
  "share-ca": "standby.md#with-gitops",
  link: "site-network.md",
  "copy-users": "users.md#users-after-a-failover",
  switchover: "standby.md#switch-over",
  failover: "failover.md",
  rejoin: "failover.md#rejoin-as-the-standby",
  restart: "#changes",
  renew: "storage.md",
  top: "#top",
  report: "#report",
};

/** Lists the commands of `kubectl kvorum` with the descriptions of its help. */
export function commandsTable(): string {
  const program = new Command();
  for (const add of COMMANDS) add(program, () => Promise.reject(new Error("the table runs no command")));
  const rows = program.commands.map((command) => {
    const page = PAGES[command.name()];
    if (page === undefined) throw new Error(`tools/sections/commands-table.ts has no page for ${command.name()}`);
    const description = command.description().replace(/^./, (first) => first.toUpperCase());
    return [`[\`${command.name()}\`](${page})`, prose(description)];
  });
  return table(["Command", "Purpose"], rows);
}
