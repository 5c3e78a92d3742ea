import { execFileSync } from "node:child_process";
import { mkdirSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { must } from "#/server/lib/base/assert.ts";
import { Auth, Lease } from "#/server/lib/proto/gen/rpc_pb.js";
import { storedState, type StoredState } from "#/test/support/clients/stored-state.ts";
import type { Verdicts } from "#/test/support/harness/verdicts.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import {
  convertBack,
  copyOf,
  finalState,
  memberSites,
  startAt,
  withFault,
  type MemberSite,
} from "#/test/support/members/member-site.ts";

const FLAGS = ["--heartbeat-interval=10", "--election-timeout=100", "--snapshot-count=20"];
const FAULT_MESSAGE = "the fault has struck";
const CONVERTED_MESSAGE = "converted etcd's data directory";
/** The two ways in which etcd refuses a directory that is not its own. */
const ETCD_REFUSAL = /member\/snap\/db: is a directory|both member and proxy directories exist/;

interface Trial {
  readonly to: "kvorum" | "etcd";
  readonly fault: "killed" | "full-disk";
  readonly firstStep: number;
}

/** Interrupts a conversion before each of its file operations in turn, and checks what both servers then start on. */
export async function checkFaultAtEachStep(folder: string, trial: Trial, verdicts: Verdicts): Promise<void> {
  const site = must((await memberSites(1, FLAGS))[0]);
  const [original, disk] = [join(folder, "original"), join(folder, "disk")];
  const state = await prepare(site, original, trial);
  mkdirSync(disk);
  using _ = trial.fault === "full-disk" ? mountSmallDisk(disk) : undefined;
  let checkedFiles: string | undefined;
  for (let step = trial.firstStep; ; step++) {
    const label = `to ${trial.to}, ${trial.fault} at step ${String(step)}`;
    const interrupted = copyOf(original, join(disk, "member"));
    const output = await interrupt(site, interrupted, trial, step);
    if (output === undefined) return verdicts.report(`to ${trial.to}: the conversion has ${String(step)} steps`);
    if (/unexpected error|^\s+at /m.test(output)) verdicts.check(false, `${label}: no clear error in ${output}`);
    // A sync changes nothing that the next process can see.
    const files = describeFiles(interrupted);
    if (files === checkedFiles) continue;
    checkedFiles = files;
    const states = await statesAfter(site, interrupted, join(folder, "copy"), trial);
    verdicts.check(
      Object.values(states).every((actual) => isDeepStrictEqual(actual, state)),
      `${label}: exactly the data from before in ${Object.keys(states).join(", ")}`,
    );
  }
}

function mountSmallDisk(path: string): Disposable {
  execFileSync("mount", ["-t", "tmpfs", "-o", "size=256m", "tmpfs", path]);
  const unmount = (): void => {
    process.off("exit", unmount);
    execFileSync("umount", ["--lazy", path]);
  };
  process.on("exit", unmount);
  return { [Symbol.dispose]: unmount };
}

/** Lists the names and sizes of a member's files, without LevelDB's own messages. */
function describeFiles(folder: string): string {
  const paths = ["data", "wal"].map((name) => join(folder, name));
  const text = execFileSync("find", [...paths, "!", "-name", "LOG*", "-printf", "%p %y %s\\n"], { encoding: "utf8" });
  // A staged database is never resumed, so its size does not matter.
  return text
    .replace(/(converting\.snap\.db f) \d+/, "$1")
    .split("\n")
    .toSorted()
    .join("\n");
}

/** Writes several batches of data. The last server is killed, so some of them are only in its WAL. */
async function prepare(site: MemberSite, folder: string, { to }: Trial): Promise<StoredState> {
  let state: StoredState | undefined;
  for (const name of to === "kvorum" ? ["etcd"] : ["etcd", "kvorum"]) {
    const member = startAt(site, folder, [...serverBinary(name).command, "--backend-batch-interval=1h"]);
    await member.ready();
    await member.client.call(Lease.method.leaseGrant, { TTL: 3600n });
    await member.client.call(Auth.method.userAdd, { name, options: { noPassword: true } });
    for (let i = 0; i < 50; i++)
      await member.client.put(`${name}/${String(i % 40)}`, String(i).repeat(i % 2 === 0 ? 40_000 : 1));
    state = await storedState(member.client);
    await member.discard();
  }
  return must(state);
}

/** Runs the conversion with a fault, and returns its output. Undefined if the conversion has fewer steps. */
async function interrupt(
  site: MemberSite,
  folder: string,
  { to, fault }: Trial,
  step: number,
): Promise<string | undefined> {
  const filler = join(folder, "../filler");
  const prefix = withFault({ step: String(step), ...(fault === "full-disk" && { filler }) });
  let output: string;
  let isConverted: boolean;
  if (to === "etcd") {
    const { stderr, status } = convertBack(folder, prefix);
    [output, isConverted] = [stderr, status === 0];
  } else {
    // The log must be writable while the disk is full.
    const logPath = join(folder, "../../conversion.log");
    rmSync(logPath, { force: true });
    execFileSync("ln", ["-s", logPath, join(folder, "log")]);
    const member = startAt(site, folder, [...prefix, ...serverBinary("kvorum").command]);
    await member.logged(CONVERTED_MESSAGE).catch((error: unknown) => {
      if (member.isRunning) throw error;
    });
    await member.discard();
    const parts = readFileSync(logPath, "utf8").split(CONVERTED_MESSAGE);
    [output, isConverted] = [must(parts[0]), parts.length > 1];
  }
  rmSync(filler, { force: true });
  if (output.includes(FAULT_MESSAGE)) return output;
  if (!isConverted) throw new Error(`the conversion failed without a fault: ${output}`);
  return undefined;
}

/** Returns the states of the servers that start. A start of etcd that is refused must do no harm either. */
async function statesAfter(
  site: MemberSite,
  folder: string,
  copy: string,
  { to }: Trial,
): Promise<Record<string, StoredState>> {
  const start = (name: string) => startAt(site, copy, serverBinary(name).command);
  const states: Record<string, StoredState> = {};
  copyOf(folder, copy);
  const etcd = start("etcd");
  try {
    states["etcd"] = await finalState(etcd);
    copyOf(folder, copy);
  } catch (error) {
    if (!ETCD_REFUSAL.test(etcd.lastLog(50))) throw error;
  }
  states["Kvorum"] = await finalState(start("kvorum"));
  if (to === "kvorum") return states;
  const { status, stderr } = convertBack(copyOf(folder, copy));
  if (status !== 0) throw new Error(`the second run failed: ${stderr}`);
  return { ...states, "etcd after a second run": await finalState(start("etcd")) };
}
