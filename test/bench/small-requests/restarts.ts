import { setTimeout as sleep } from "node:timers/promises";
import { seededRandom } from "../../../server/base/prng.ts";
import { KV } from "../../../server/proto/gen/rpc_pb.js";
import { Cluster, type ClusterMember } from "../../support/members/cluster.ts";
import { bytes } from "../../support/clients/etcd-client.ts";
import { processMemory } from "../../support/processes/process-stats.ts";
import type { ServerBinary } from "../../support/members/server-binary.ts";
import { benchmark, VALUE_BYTES } from "./benchmark-tool.ts";

const VALUE = "v".repeat(VALUE_BYTES);
const KEYS_PER_TXN = 125;
const WRITERS = 8;
/** The timeout of one write. After a failure, the writer pauses and tries the next member. */
const WRITE_TIMEOUT_MS = 500;
const WRITE_PAUSE_MS = 10;

async function withCluster<T>(binary: ServerBinary, size: number, use: (cluster: Cluster) => Promise<T>): Promise<T> {
  const cluster = await Cluster.create({ binary, size });
  try {
    await cluster.start();
    return await use(cluster);
  } finally {
    await cluster.destroy();
  }
}

/** Returns the RSS of a single member right after `total` puts, in bytes. */
export function rssAfterPuts(binary: ServerBinary, total: number): Promise<number> {
  return withCluster(binary, 1, async (cluster) => {
    await benchmark(cluster.endpointsFlag, { operation: "put", clients: 100, connections: 10, total });
    return processMemory(cluster.member(0).pid).rss;
  });
}

/**
 * Kills and restarts a member repeatedly, and returns the milliseconds from each start until it serves. In a cluster
 * with several members, it kills a follower.
 */
export function measureRestartTimes(
  binary: ServerBinary,
  { size, keys, times }: { readonly size: number; readonly keys: number; readonly times: number },
): Promise<readonly number[]> {
  return withCluster(binary, size, async (cluster) => {
    const leader = await cluster.leader();
    await fill(leader, keys);
    const victim = cluster.members.find((member) => member !== leader) ?? leader;
    const durationsMs: number[] = [];
    for (let i = 0; i < times; i++) {
      await victim.kill();
      const startMs = performance.now();
      victim.start();
      await victim.ready();
      durationsMs.push(performance.now() - startMs);
    }
    return durationsMs;
  });
}

async function fill({ client }: ClusterMember, keys: number): Promise<void> {
  const value = bytes(VALUE);
  const write = async (_: unknown, writer: number): Promise<void> => {
    for (let first = writer * KEYS_PER_TXN; first < keys; first += WRITERS * KEYS_PER_TXN) {
      const success = Array.from({ length: KEYS_PER_TXN }, (__, offset) => ({
        request: {
          case: "requestPut" as const,
          value: { key: bytes(String(first + offset).padStart(16, "0")), value },
        },
      }));
      await client.call(KV.method.txn, { success }, 60_000);
    }
  };
  await Promise.all(Array.from({ length: WRITERS }, write));
}

/**
 * Returns the acknowledged writes per second of eight writers against three members, while one member is killed and
 * restarted every one to two seconds. Every third kill hits the leader.
 */
export function writesUnderKills(binary: ServerBinary, kills: number): Promise<number> {
  return withCluster(binary, 3, async (cluster) => {
    const done = new AbortController();
    let acknowledged = 0;
    const write = async (_: unknown, writer: number): Promise<void> => {
      for (let memberIndex = writer; !done.signal.aborted;) {
        try {
          await cluster.member(memberIndex % 3).client.put(`writer/${String(writer)}`, VALUE, WRITE_TIMEOUT_MS);
          acknowledged++;
        } catch {
          memberIndex++;
          await sleep(WRITE_PAUSE_MS);
        }
      }
    };
    const writers = Array.from({ length: WRITERS }, write);
    const startMs = performance.now();
    await killRepeatedly(cluster, kills).finally(() => done.abort());
    const perSecond = (acknowledged * 1000) / (performance.now() - startMs);
    await Promise.all(writers);
    return perSecond;
  });
}

async function killRepeatedly(cluster: Cluster, kills: number): Promise<void> {
  const random = seededRandom(1);
  for (let kill = 0; kill < kills; kill++) {
    await sleep(1000 + random.below(1000));
    const leader = await cluster.leader();
    const victim = cluster.member((cluster.members.indexOf(leader) + kill) % 3);
    await victim.kill();
    victim.start();
  }
}
