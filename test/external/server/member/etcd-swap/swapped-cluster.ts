import { execFile } from "node:child_process";
import { dirname, join } from "node:path";
import { promisify } from "node:util";
import { Cluster as ClusterService } from "#/server/lib/proto/gen/rpc_pb.js";
import { hashAgreement, hashText } from "#/test/support/clients/hash-agreement.ts";
import type { Verdicts } from "#/test/support/harness/verdicts.ts";
import { Cluster, type ClusterMember, type ClusterOptions } from "#/test/support/members/cluster.ts";
import { serverBinary, type ServerBinary } from "#/test/support/members/server-binary.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";
import { StepTimeline } from "./step-timeline.ts";

/** The settings of one trial. */
export interface TrialOptions {
  readonly etcd: ServerBinary;
  readonly seed: number;
  readonly keep: boolean;
}

/** Three members that begin as etcd, and change their server on the same data directory and flags. */
export class SwappedCluster {
  readonly cluster: Cluster;
  readonly timeline = new StepTimeline();
  readonly #etcd: ServerBinary;
  readonly #kvorum = serverBinary("kvorum");

  private constructor(cluster: Cluster, etcd: ServerBinary) {
    this.cluster = cluster;
    this.#etcd = etcd;
  }

  /** Runs a trial on a new cluster, checks that no member has panicked, and keeps the files of a failed trial. */
  static async run(
    verdicts: Verdicts,
    { etcd, keep, ...options }: TrialOptions & Pick<ClusterOptions, "flags" | "tls">,
    trial: (swapped: SwappedCluster) => Promise<void>,
  ): Promise<void> {
    const firstBinaries = [etcd, etcd, etcd];
    const cluster = await Cluster.create({ ...options, binary: serverBinary("kvorum"), firstBinaries, size: 3 });
    let hasPassed = false;
    try {
      await cluster.start();
      await trial(new SwappedCluster(cluster, etcd));
      const panics = cluster.members.flatMap(
        (member) => member.lineWith('"level":"panic"') ?? member.lineWith("panic:") ?? [],
      );
      verdicts.check(
        panics.length === 0 && cluster.members.every(({ isRunning }) => isRunning),
        ["every member runs, and none has panicked", ...panics].join("\n"),
      );
      hasPassed = !verdicts.hasFailed;
    } finally {
      await cluster.destroy(keep || !hasPassed);
    }
  }

  /** Returns the members in the order of a rolling restart: the followers, and then the leader. */
  async restartOrder(): Promise<readonly ClusterMember[]> {
    const leader = await this.cluster.leader();
    return [...this.cluster.members.filter((member) => member !== leader), leader];
  }

  /** Makes a stopped member's next start run Kvorum, which converts the directory. */
  readonly useKvorum = (member: ClusterMember): void => member.useProgram(this.#kvorum.command[0]);

  /** Converts a stopped member's directory, and makes its next start run etcd. */
  readonly useEtcd = async (member: ClusterMember): Promise<void> => {
    const etcdutl = join(dirname(this.#kvorum.command[0]), "etcdutl");
    await promisify(execFile)(etcdutl, ["convert-to-etcd", "--data-dir", member.dataDir]);
    member.useProgram(this.#etcd.command[0]);
  };

  /** Stops a member, changes it, and starts it again. Returns the time from the signal until it is ready. */
  async restart(member: ClusterMember, change?: (member: ClusterMember) => Promise<void> | void): Promise<number> {
    const startMs = performance.now();
    this.timeline.begin(`${member.name} stops`);
    await member.stop();
    this.timeline.begin(`${member.name} is down`);
    await change?.(member);
    this.timeline.begin(`${member.name} starts`);
    member.start();
    await member.ready();
    this.timeline.begin(`${member.name} is ready`);
    return performance.now() - startMs;
  }

  /** Checks that all members have the same hash and the same member list. Returns that list. */
  async verifyAgreement(verdicts: Verdicts, step: string): Promise<string> {
    const { members } = this.cluster;
    this.timeline.begin("the members are compared");
    // Hashes are comparable only if no compaction came between the calls.
    const agreement = await waitUntil("the members are hashed between two compactions", async () => {
      const found = await hashAgreement(members);
      return new Set([...found.hashes.values()].map((hash) => hash.split("@")[1])).size === 1 ? found : undefined;
    });
    const lists = new Set(await Promise.all(members.map(describeMembers)));
    verdicts.check(
      agreement.isEqual && lists.size === 1,
      `${step}: the member lists and the hashes agree ${hashText(agreement)}${lists.size === 1 ? "" : ` (${[...lists].join(" / ")})`}`,
    );
    return [...lists].join();
  }
}

async function describeMembers({ client }: ClusterMember): Promise<string> {
  const { members } = await client.call(ClusterService.method.memberList, { linearizable: true });
  return members
    .map(({ name, ID, isLearner }) => `${name}=${ID.toString(16)}${isLearner ? " (learner)" : ""}`)
    .toSorted()
    .join(" ");
}
