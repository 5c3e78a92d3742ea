import { spawn } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { KV } from "#/server/lib/proto/gen/rpc_pb.js";
import { haproxyCommand } from "#/tools/programs/load-balancers.ts";
import { EtcdClient } from "#/test/support/clients/etcd-client.ts";
import type { Verdicts } from "#/test/support/harness/verdicts.ts";
import { Cluster } from "#/test/support/members/cluster.ts";
import type { ServerBinary } from "#/test/support/members/server-binary.ts";
import { freePorts } from "#/test/support/network/free-ports.ts";
import { reportedMemoryLimit, SMALL_MEMORY_MIB } from "#/test/support/processes/reported-memory-limit.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";

const PUTS = 200;
const TIMEOUT_MS = 60_000;
/** A client renews a lease of 5 s after a third of that time, and the rest remains for the renewal. */
const MAX_SILENCE_MS = 3300;

/** HAProxy in HTTP mode stops reading a whole connection while one of its streams waits for memory. */
export async function checkHaproxyUploads(verdicts: Verdicts, binary: ServerBinary): Promise<void> {
  await using stack = new AsyncDisposableStack();
  const options = { binary, size: 1, wrapper: () => reportedMemoryLimit(SMALL_MEMORY_MIB) };
  const cluster = stack.adopt(await Cluster.create(options), (created) => created.destroy());
  await cluster.start();
  const [port] = await freePorts(1);
  const config = join(cluster.folder, "haproxy.cfg");
  writeFileSync(
    config,
    `global
  maxconn 100
listen grpc
  mode http
  timeout connect 2s
  timeout client 60s
  timeout server 60s
  bind 127.0.0.1:${port} proto h2
  server m0 ${new URL(cluster.member(0).clientUrl).host} proto h2
`,
  );
  const [command, ...args] = [...haproxyCommand(), "-db", "-f", config];
  stack.adopt(spawn(command, args, { stdio: "inherit" }), (child) => child.kill("SIGKILL"));
  const client = stack.adopt(new EtcdClient(`http://127.0.0.1:${port}`), (created) => created.close());
  await waitUntil("HAProxy serves", () => client.status());

  const request = { key: Buffer.from("large"), value: Buffer.alloc(1_000_000, "x") };
  let [sent, failed, longestMs] = [0, 0, 0];
  // HAProxy allows 100 streams on a connection, and the reads need one of them.
  const writers = Array.from({ length: 99 }, async () => {
    while (sent++ < PUTS) await client.call(KV.method.put, request, TIMEOUT_MS).catch(() => failed++);
  });
  const done = Promise.all(writers).then(() => true);
  for (let isDone = false; !isDone; isDone = await Promise.race([done, sleep(100, false)])) {
    const startMs = performance.now();
    await client.range({ key: Buffer.from("other"), serializable: true }, TIMEOUT_MS);
    longestMs = Math.max(longestMs, performance.now() - startMs);
  }
  verdicts.check(failed === 0, `${failed} of ${PUTS} puts of 1 MB on one connection fail with ${SMALL_MEMORY_MIB} MiB`);
  verdicts.check(longestMs < MAX_SILENCE_MS, `a read on that connection waits for at most ${longestMs.toFixed(0)} ms`);
}
