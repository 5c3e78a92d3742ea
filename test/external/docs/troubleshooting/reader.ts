import { execFile } from "node:child_process";
import { copyFileSync } from "node:fs";
import { join } from "node:path";
import { releasedEtcdBinaries } from "#/tools/programs/etcd-binaries.ts";
import { needsOperator, SAVE_FROM_URL, SYMPTOMS } from "#/test/support/docs/troubleshooting-page.ts";
import type { Verdicts } from "#/test/support/harness/verdicts.ts";
import type { Cluster, ClusterMember, ClusterOptions } from "#/test/support/members/cluster.ts";
import type { ServerBinary } from "#/test/support/members/server-binary.ts";
import { startCluster } from "#/test/support/members/start-members.ts";
import { repositoryRoot } from "#/tools/repository-root.ts";

type Variables = Readonly<Record<string, string>>;

/** An error that a test has provoked. */
interface Incident {
  /** What the user saw. It must contain the entry's heading. */
  readonly seen: string;
  /** What the entry's commands must print. */
  readonly cause: RegExp;
  readonly variables?: Variables;
}

/** Follows the troubleshooting page as a user without the operator does. */
export class Reader {
  readonly provoked = new Set<string>();
  readonly #binary: ServerBinary;
  readonly #verdicts: Verdicts;

  constructor(binary: ServerBinary, verdicts: Verdicts) {
    this.#binary = binary;
    this.#verdicts = verdicts;
  }

  /** Starts a cluster, which is destroyed at the end of the part. */
  async start(options: Omit<ClusterOptions, "binary">): Promise<Cluster> {
    return startCluster({ binary: this.#binary, ...options });
  }

  /** Saves the member's log and metrics, runs the commands of an entry, and checks that they show the cause. */
  async lookUp(heading: string, member: ClusterMember, { seen, cause, variables }: Incident): Promise<void> {
    const commands = SYMPTOMS.get(heading)!.filter((command) => !needsOperator(command));
    copyFileSync(member.logPath, join(member.folder, "member.log"));
    const output = await shell(member, SAVE_FROM_URL + commands.join("\n"), variables);
    // A member's ID stands in the middle of one heading's text.
    const text = seen.replace(/(?<=member )[\da-f]+ /, "");
    const isShown = heading.split(", or ").some((error) => text.includes(error)) && cause.test(output);
    const details = isShown ? "" : `\nThe user saw:\n${seen}\nThe commands printed:\n${output}`;
    this.#verdicts.check(isShown, `${heading}: ${String(cause)}${details}`);
    this.provoked.add(heading);
  }
}

/** Runs commands with etcdctl connected to a member. Returns all that they print, whether or not they fail. */
export function shell(member: ClusterMember, commands: string, variables: Variables = {}): Promise<string> {
  const PATH = `${releasedEtcdBinaries()}:${join(repositoryRoot, "dist/bin")}:${process.env["PATH"] ?? ""}`;
  const env = { PATH, URL: member.clientUrl, ETCDCTL_ENDPOINTS: member.clientUrl, ...variables };
  return new Promise((resolve) => {
    const options = { env, cwd: member.folder, timeout: 120_000 };
    execFile("sh", ["-uc", `exec 2>&1\n${commands}`], options, (_error, output) => resolve(output));
  });
}
