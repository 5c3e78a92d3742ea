import { Command, CommanderError } from "commander";
import { OPERATOR_VERSION } from "../config/version.ts";
import { ConnectionError } from "../kube/connection.ts";
import { isFault, KubeError } from "../kube/kube-error.ts";
import { addAddStandby } from "./commands/add-standby.ts";
import { addAudit } from "./commands/audit.ts";
import { addBackup } from "./commands/backup.ts";
import { addCopyUsers } from "./commands/copy-users.ts";
import { addEtcdctl } from "./commands/etcdctl.ts";
import { addFailover } from "./commands/failover.ts";
import { addImport } from "./commands/import.ts";
import { addLink } from "./commands/link.ts";
import { addRecover } from "./commands/recover.ts";
import { addRejoin } from "./commands/rejoin.ts";
import { addRenew } from "./commands/renew.ts";
import { addReport } from "./commands/report.ts";
import { addRestart } from "./commands/restart.ts";
import { addRestore } from "./commands/restore.ts";
import { addShareCa } from "./commands/share-ca.ts";
import { addStatus } from "./commands/status.ts";
import { addSwitchover } from "./commands/switchover.ts";
import { addTop } from "./commands/top.ts";
import { addUndo } from "./commands/undo.ts";
import { collectRepeated } from "./flag-values.ts";
import type { ConnectionFlags } from "./kubectl/kubectl-flags.ts";
import { ChildProcessError, PluginError } from "./plugin-error.ts";
import { Session, type OpenSession, type Streams } from "./session.ts";
import { rawArguments } from "../../server/cli/io/raw-arguments.ts";

/** Each function adds one subcommand. */
export const COMMANDS = [
  addStatus,
  addEtcdctl,
  addBackup,
  addRestore,
  addAudit,
  addUndo,
  addImport,
  addRecover,
  addAddStandby,
  addShareCa,
  addLink,
  addCopyUsers,
  addSwitchover,
  addFailover,
  addRejoin,
  addRestart,
  addRenew,
  addTop,
  addReport,
];

/** Runs `kubectl kvorum`, and returns its exit code. */
export async function pluginMain(args: readonly string[], streams: Streams): Promise<number> {
  const program = new Command("kubectl kvorum")
    .description("Inspects and operates EtcdClusters.")
    .option("-n, --namespace <name>", "the cluster's namespace (default: that of the context)")
    .option("--context <name>", "the kubeconfig context to use")
    .option("--kubeconfig <file>", "the kubeconfig file to use")
    .option("--as <user>", "the Kubernetes user to impersonate")
    .option("--as-group <group>", "a group to impersonate; may be repeated", collectRepeated)
    .version(`kubectl-kvorum ${OPERATOR_VERSION}`, "--version")
    .exitOverride()
    .configureHelp({ helpWidth: 120, showGlobalOptions: true })
    .configureOutput({
      writeOut: (text) => void streams.stdout.write(text),
      writeErr: (text) => void streams.stderr.write(text),
    })
    .showHelpAfterError('Run "kubectl kvorum --help" for usage.');
  const sessions: Session[] = [];
  const open: OpenSession = async (overrides) => {
    const session = await Session.open({ ...program.opts<ConnectionFlags>(), ...overrides }, streams);
    sessions.push(session);
    return session;
  };
  for (const add of COMMANDS) add(program, open);
  try {
    requireTextArguments(args);
    await program.parseAsync(normalizeArguments(args), { from: "user" });
    return 0;
  } catch (error) {
    if (error instanceof CommanderError || error instanceof ChildProcessError) return error.exitCode;
    if (!(error instanceof PluginError || error instanceof ConnectionError || error instanceof KubeError)) throw error;
    streams.stderr.write(`error: ${error.message}${adviceFor(error)}\n`);
    return 1;
  } finally {
    for (const session of sessions) session.close();
  }
}

const FLAG_ALIASES: ReadonlyMap<string, readonly string[]> = new Map([
  ["--dry-run=client", ["--dry-run"]],
  ["--dry-run=none", []],
  ["--wait=false", ["--no-wait"]],
  ["--wait=true", []],
  ["--wait", []],
]);

/** Translates the kubectl flag spellings that commander does not support. Arguments after `--` are unchanged. */
function normalizeArguments(args: readonly string[]): readonly string[] {
  const end = args.includes("--") ? args.indexOf("--") : args.length;
  const pluginArgs = args
    .slice(0, end)
    .flatMap((arg) => FLAG_ALIASES.get(arg) ?? (/^-[a-z]=/.test(arg) ? [arg.slice(0, 2), arg.slice(3)] : [arg]));
  return [...pluginArgs, ...args.slice(end)];
}

function adviceFor(error: Error): string {
  if (isFault(error, "Unavailable", "Timeout", "Unauthorized")) return ". Check --context and --kubeconfig";
  return isFault(error, "Forbidden") ? ". Ask for that permission, or check --namespace" : "";
}

/** Rejects an argument that is not valid UTF-8. Node has replaced its invalid bytes, so it would name another key. */
function requireTextArguments(args: readonly string[]): void {
  const index = rawArguments(args).findIndex((arg) => !arg.isWellFormed());
  if (index < 0) return;
  throw new PluginError(
    `argument ${String(index + 1)} is not UTF-8, and the plugin cannot keep its bytes: pass a value on standard input, or run etcdctl itself for such a key`,
  );
}
