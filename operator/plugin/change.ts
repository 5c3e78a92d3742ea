import { createInterface } from "node:readline";
import type { Command } from "commander";
import type { KubeObject, DesiredKubeObject } from "../kube/kube-object.ts";
import type { ResourceKind } from "../kube/resource-kind.ts";
import { parseDuration } from "./flag-values.ts";
import { follow, reread, type Progress } from "./follow.ts";
import { outputOption, serialize, withoutManagedFields, type OutputFormat } from "./output.ts";
import { PluginError } from "./plugin-error.ts";
import type { Session } from "./session.ts";
import { inheritedFrom, withInheritedMetadata } from "../resources/inherited-metadata.ts";
import type { EtcdCluster } from "../types/cluster/etcd-cluster.ts";

/** The flags of every command that writes objects. */
export interface ChangeFlags {
  readonly dryRun?: true;
  readonly wait: boolean;
  readonly timeout?: number;
  readonly yes?: true;
  readonly output?: OutputFormat;
}

/**
 * One write to the API server. Without `patch`, it creates `object`. With `patch`, it patches the existing object, and
 * `object` shows the expected result.
 */
export interface Write {
  readonly kind: ResourceKind;
  readonly object: DesiredKubeObject & { readonly metadata: { readonly name: string } };
  readonly patch?: object;
}

/** A change that a command makes: the objects to write, and a function that polls the change's progress. */
export interface Change {
  readonly writes: readonly Write[];
  /** The cluster whose `spec.inheritedMetadata` the new objects get. */
  readonly cluster?: EtcdCluster | undefined;
  /** A description of the data that the change discards. The user must confirm it. */
  readonly dataLossWarning?: string;
  /** Runs after the confirmation, and before the writes. */
  readonly prepare?: () => Promise<void>;
  readonly progress: () => Promise<Progress>;
}

/** Adds the flags of `ChangeFlags` to a command. */
export function addChangeFlags(command: Command): Command {
  return command
    .option("--dry-run", "print the objects and change nothing")
    .option("--no-wait", "return as soon as the objects are written")
    .option("--timeout <duration>", "stop waiting after this time (default: no limit)", parseDuration)
    .option("-y, --yes", "do not ask before data is discarded")
    .addOption(outputOption());
}

/**
 * Asks for confirmation if necessary, writes the objects, and waits for the change to finish unless `--no-wait` is set.
 * With `--dry-run`, it only prints the objects.
 */
export async function makeChange(session: Session, flags: ChangeFlags, change: Change): Promise<void> {
  const { dataLossWarning, progress } = change;
  const inherited = inheritedFrom(change.cluster?.spec);
  const writes = change.writes.map((write) =>
    write.patch ? write : { ...write, object: withInheritedMetadata(write.object, inherited) },
  );
  if (dataLossWarning !== undefined) session.printNote(dataLossWarning);
  if (flags.dryRun) {
    const objects = writes.map(({ object }) => ({ ...object, status: undefined }) as KubeObject);
    return print(session, objects, flags.output ?? "yaml");
  }
  if (dataLossWarning !== undefined && !flags.yes) await confirm(session);
  await change.prepare?.();
  const { stdout, stderr } = session.streams;
  const report = (line: string): void => void (flags.output ? stderr : stdout).write(`${line}\n`);
  let lastCreated: { readonly kind: ResourceKind; readonly stored: KubeObject } | undefined;
  for (const { kind, object, patch } of writes) {
    const { name } = object.metadata;
    if (patch) await session.client.mergePatch(kind, session.key(name), patch);
    else lastCreated = { kind, stored: await session.client.create(kind, object) };
    report(`${kind.kind.toLowerCase()}/${name} ${patch ? "patched" : "created"}`);
  }
  // The last object that was created represents the request, so deleting it cancels the change.
  const poll = async (): Promise<Progress> => {
    if (lastCreated) await reread(session, lastCreated.kind, lastCreated.stored);
    return progress();
  };
  if (flags.wait) report(await follow(session, poll, flags.timeout));
  if (!flags.output) return;
  const pendingReads = writes.map(({ kind, object }) => session.client.get(kind, session.key(object.metadata.name)));
  print(session, await Promise.all(pendingReads), flags.output);
}

/** Returns a name for a new object: `base`, shortened if necessary, followed by a timestamp. */
export function timestampedName(base: string, maxLength: number): string {
  const time = new Date().toISOString().replaceAll(/\D/g, "").slice(0, 14);
  return `${base.slice(0, maxLength - time.length - 1)}-${time}`;
}

function print({ streams }: Session, objects: readonly KubeObject[], format: OutputFormat): void {
  const items = objects.map(withoutManagedFields);
  streams.stdout.write(serialize(items.length === 1 ? items[0] : { apiVersion: "v1", kind: "List", items }, format));
}

/**
 * Asks whether to continue, and throws unless the answer is yes. It then asks the further questions, and returns their
 * answers. They share one reader, because a reader takes all of the input that has arrived.
 */
export async function confirm({ streams }: Session, questions: readonly string[] = []): Promise<readonly boolean[]> {
  using reader = createInterface({ input: streams.stdin, terminal: false });
  const lines = reader[Symbol.asyncIterator]();
  const ask = async (question: string): Promise<boolean> => {
    streams.stderr.write(`${question} [y/N] `);
    const answer = await lines.next();
    if (answer.done === true) streams.stderr.write("\n");
    return answer.done !== true && /^y(es)?$/i.test(answer.value.trim());
  };
  if (!(await ask("Continue?"))) throw new PluginError("nothing was changed: answer y, or pass --yes");
  const answers: boolean[] = [];
  for (const question of questions) answers.push(await ask(question));
  return answers;
}
