import { Option, type Command } from "commander";
import type { Client } from "../../../server/client/client.ts";
import { addAccessFlags, loginAdvice, type AccessFlags } from "../members/client-access.ts";
import { etcdClient } from "../members/etcd-client.ts";
import { prefixRange } from "../members/key-pages.ts";
import { printable } from "../../../server/cli/io/terminal-text.ts";
import { outputOption, serialize, type OutputFormat } from "../output.ts";
import { PluginError } from "../plugin-error.ts";
import { parsePoint, type PointInTime } from "../point-in-time.ts";
import type { OpenSession, Session } from "../session.ts";
import { revisionAt } from "../undo/revision-at.ts";
import { differences, GuardedWriter, type Difference, type PastSource } from "../undo/undo-prefix.ts";
import { formatBytes } from "../../../server/lib/base/format-bytes.ts";

const FIRST_READ_TIMEOUT_MS = 60_000;

interface Flags extends AccessFlags {
  readonly prefix: string;
  readonly to?: PointInTime;
  readonly from?: string;
  readonly fromSecret?: string;
  readonly fromAsRoot?: true;
  readonly overwrite?: true;
  readonly apply?: true;
  readonly output?: OutputFormat;
}

/**
 * Registers `kubectl kvorum undo CLUSTER`, which restores the deleted keys under a prefix from an earlier revision or
 * from another cluster.
 */
export function addUndo(program: Command, open: OpenSession): void {
  const command = program
    .command("undo")
    .description("bring back deleted keys in a running cluster")
    .argument("<cluster>")
    .requiredOption("--prefix <text>", "the keys to bring back")
    .option("--to <point>", "a time (RFC 3339), a duration such as 10m, or a revision", (text) =>
      parsePoint(text, Date.now()),
    )
    .addOption(
      new Option("--from <cluster>", "take the keys from this other cluster, such as a restored one").conflicts("to"),
    )
    .option("--from-as-root", "read the cluster of --from as root (default with --as-root)")
    .option("--from-secret <name>", "read the cluster of --from with the certificate in this Secret")
    .option("--overwrite", "also give changed keys their earlier values")
    .option("--apply", "write the keys; without it, only print the difference")
    .addOption(outputOption());
  addAccessFlags(command).action(async (name: string, flags: Flags) => undo(await open(), name, flags));
}

async function undo(session: Session, name: string, flags: Flags): Promise<void> {
  if (flags.from === undefined && (flags.fromAsRoot || flags.fromSecret !== undefined))
    throw new PluginError("--from-as-root and --from-secret need --from: name the other cluster, or remove them");
  const cluster = await session.cluster(name);
  const revision = flags.from === undefined ? await resolveRevision(session, name, flags.to) : 0;
  using cleanUp = new DisposableStack();
  const targetClient = await etcdClient(session, cluster, flags, cleanUp);
  const client = flags.from === undefined ? targetClient : await sourceClient(session, flags.from, flags, cleanUp);
  const writer = new GuardedWriter(targetClient);
  try {
    await compareAndRestore(session, flags, { client, revision }, { targetClient, writer });
  } catch (error) {
    const { message } = error as Error;
    const partialWriteNote =
      writer.written > 0 ? ` ${String(writer.written)} keys were written, and a repeat skips them.` : "";
    const advice = message.includes("compacted")
      ? `restore it first with "kubectl kvorum restore ${name} --to ${String(revision)} --into past", and then pass --from past`
      : (loginAdvice(cluster, flags) ?? `see "kubectl kvorum status ${name}"`);
    throw new PluginError(`${message}; ${advice}.${partialWriteNote}`, { cause: error });
  }
}

/**
 * Connects to the source cluster that `--from` names. That cluster has its own CA, so the certificate from `--secret`
 * is not valid there. An initial read checks access, so that an error from the source is not mistaken for one from the
 * target cluster.
 */
async function sourceClient(session: Session, name: string, flags: Flags, cleanUp: DisposableStack): Promise<Client> {
  const { fromSecret: secret, fromAsRoot, asRoot, prefix } = flags;
  const isRoot = fromAsRoot ?? (secret === undefined && asRoot);
  const access = {
    flagPrefix: "--from-",
    ...(isRoot && { asRoot: true as const }),
    ...(secret !== undefined && { secret }),
  };
  const source = await session.cluster(name);
  const client = await etcdClient(session, source, access, cleanUp);
  try {
    await client.kv.range({ ...prefixRange(prefix), countOnly: true }, { timeoutMs: FIRST_READ_TIMEOUT_MS });
  } catch (error) {
    const advice = loginAdvice(source, access) ?? `see "kubectl kvorum status ${name}"`;
    throw new PluginError(`cannot read ${name}: ${(error as Error).message}; ${advice}`, { cause: error });
  }
  return client;
}

async function resolveRevision(session: Session, cluster: string, to: PointInTime | undefined): Promise<number> {
  if (to?.revision !== undefined) return to.revision;
  if (to?.time === undefined) throw new PluginError("pass --to with a time, a duration or a revision, or pass --from");
  const revision = await revisionAt(session, cluster, to.time);
  session.printNote(`at ${to.time}, ${cluster} had revision ${String(revision)}`);
  return revision;
}

async function compareAndRestore(
  session: Session,
  flags: Flags,
  earlierSource: PastSource,
  { targetClient, writer }: { readonly targetClient: Client; readonly writer: GuardedWriter },
): Promise<void> {
  const { stdout } = session.streams;
  const keys: object[] = [];
  let count = 0;
  for await (const difference of differences(earlierSource, targetClient, flags.prefix)) {
    const skipped = skipReason(difference, flags);
    const [key, bytes, { kind }] = [printable(difference.past.key), difference.past.value.length, difference];
    if (flags.output) keys.push({ key, bytes, difference: kind, skipped: skipped !== undefined });
    else
      stdout.write(
        `${skipped === undefined ? (kind === "Missing" ? "+" : "~") : " "} ${key} (${skipped ?? formatBytes(bytes)})\n`,
      );
    if (skipped !== undefined) continue;
    count++;
    if (flags.apply) await writer.add(difference);
  }
  await writer.flush();
  const overtaken = writer.overtaken.map(printable);
  for (const key of overtaken)
    session.printNote(`warning: ${key} was not written, because a client has just changed it`);
  if (flags.output) return void stdout.write(serialize({ keys, written: writer.written, overtaken }, flags.output));
  const planned = count === 0 ? "Nothing to bring back." : `Pass --apply to write ${String(count)} keys.`;
  stdout.write(`${flags.apply && count > 0 ? `Wrote ${String(writer.written)} keys.` : planned}\n`);
}

function skipReason({ kind }: Difference, { overwrite }: Flags): string | undefined {
  if (kind === "Leased") return "skipped, because it had a lease";
  return kind === "Changed" && !overwrite ? "changed; skipped without --overwrite" : undefined;
}
