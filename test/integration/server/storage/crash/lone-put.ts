import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { KV } from "#/server/lib/proto/gen/rpc_pb.js";
import { Cluster } from "#/test/support/members/cluster.ts";
import { bytes } from "#/test/support/clients/etcd-client.ts";
import type { ServerBinary } from "#/test/support/members/server-binary.ts";
import { SYNC_CALLS, systemCalls, type SystemCall } from "#/test/support/processes/system-calls.ts";
import type { Verdicts } from "#/test/support/harness/verdicts.ts";

/** The name of strace's output file in the member's folder. */
const TRACE = "trace";
const TRACED = `${SYNC_CALLS},write,writev,pwritev,pwritev2,sendto,sendmsg`;
/**
 * The number of puts to check. The first put follows a pause, during which the commit index was written without a sync.
 * The other puts follow it immediately.
 */
const PUTS = 3;

/** The strings that identify a put's WAL write and its response in the trace. */
interface PutMarkers {
  readonly written: string;
  readonly replied: string;
}

/**
 * Checks with strace that a single put is written to a WAL file, and that the file is synced before the response is
 * sent. The put requests the previous value, so that both the write and the response contain recognizable bytes.
 */
export async function checkLonePut(binary: ServerBinary, verdicts: Verdicts): Promise<void> {
  const cluster = await Cluster.create({
    binary,
    size: 1,
    wrapper: ({ folder }) => [
      "strace",
      "-D",
      "-f",
      "-y",
      "-s",
      "65536",
      "-e",
      `trace=${TRACED}`,
      "-o",
      join(folder, TRACE),
    ],
  });
  try {
    await cluster.start();
    const { client, folder } = cluster.member(0);
    const puts = Array.from({ length: PUTS }, (_, i) => ({
      written: `value-${String(i + 1)}`,
      replied: `value-${String(i)}`,
    }));
    await client.put("lone", "value-0");
    await sleep(1000);
    for (const { written } of puts)
      await client.call(KV.method.put, { key: bytes("lone"), value: bytes(written), prevKv: true });
    await sleep(200);
    await cluster.member(0).kill();
    const calls = systemCalls(join(folder, TRACE));
    for (const markers of puts) checkSyncOrder(calls, markers, verdicts);
  } finally {
    await cluster.destroy();
  }
}

const WAL_FILE = /<[^>]*\.wal>/;

function checkSyncOrder(calls: readonly SystemCall[], { written, replied }: PutMarkers, verdicts: Verdicts): void {
  const write = calls.find(({ text }) => text.includes(written) && WAL_FILE.test(text));
  const reply = calls.find(({ text }) => text.includes(replied) && /<socket:|<TCP/.test(text));
  const sync = calls.find(
    (call) =>
      call.isSync &&
      WAL_FILE.test(call.text) &&
      write &&
      (call === write || call.startLine > write.endLine) &&
      makesDurable(call, write),
  );
  const isInOrder = sync !== undefined && reply !== undefined && sync.endLine < reply.startLine;
  verdicts.check(
    isInOrder,
    `strace: "${written}" is written to the log and synced, and only then is the response sent`,
  );
  if (!isInOrder) console.log({ write, sync, reply });
}

/** Checks whether a sync makes a write durable. A write with O_DSYNC persists only its own bytes. */
function makesDurable(sync: SystemCall, write: SystemCall): boolean {
  return sync === write || !sync.text.startsWith("pwrite");
}
