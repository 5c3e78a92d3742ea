import { readdirSync, statSync } from "node:fs";
import { join } from "node:path";
import { KV, Maintenance } from "#/server/lib/proto/gen/rpc_pb.js";
import type { Cluster, ClusterMember } from "#/test/support/members/cluster.ts";
import type { Verdicts } from "#/test/support/harness/verdicts.ts";
import { WriteLoad } from "#/test/support/clients/write-load.ts";

const VALUE_BYTES = 64 * 1024;
const ROUNDS_PER_DEFRAGMENTATION = 5;

/**
 * Overwrites a few large values and compacts, so that the members' value files fill with garbage. The records of
 * another load lie between them, and must be moved by each collection.
 */
export class ValueChurn {
  readonly #cluster: Cluster;
  readonly load: WriteLoad;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
    const endpoints = () => cluster.members.map((member) => member.client);
    this.load = new WriteLoad({
      endpoints,
      perSecond: 60,
      prefix: "churn",
      valueBytes: VALUE_BYTES,
      keySpace: 50,
      maxInFlight: 20,
    });
  }

  /** Starts the work that the next kill may interrupt. */
  async beginRound(round: number): Promise<void> {
    const { client } = await this.#cluster.leader();
    const { header } = await client.status();
    await client.call(KV.method.compact, { revision: header?.revision }).catch(() => undefined);
    if (round % ROUNDS_PER_DEFRAGMENTATION === 0)
      void this.#cluster
        .member(round % this.#cluster.members.length)
        .client.call(Maintenance.method.defragment, {})
        .catch(() => undefined);
  }

  async check(verdicts: Verdicts): Promise<boolean> {
    const { acknowledged, lost, wrong } = await this.load.verify((await this.#cluster.leader()).client);
    const sizes = this.#cluster.members.map(valueFileBytes);
    const writtenBytes = acknowledged * VALUE_BYTES;
    return [
      verdicts.check(
        lost.length + wrong.length === 0,
        `the overwritten values are intact: ${String(lost.length)} lost, ${String(wrong.length)} differ`,
      ),
      verdicts.check(
        sizes.every((size) => size > 0 && size < writtenBytes / 2),
        `the garbage was collected: the value files hold ${sizes.map(mebibytes).join(", ")} of over ${mebibytes(writtenBytes)} MiB`,
      ),
    ].every(Boolean);
  }
}

function valueFileBytes({ dataDir }: ClusterMember): number {
  const paths = readdirSync(dataDir, { recursive: true, encoding: "utf8" }).filter((path) => path.endsWith(".val"));
  return paths.reduce((sum, path) => sum + (statSync(join(dataDir, path), { throwIfNoEntry: false })?.size ?? 0), 0);
}

function mebibytes(bytes: number): string {
  return (bytes / 2 ** 20).toFixed(0);
}
