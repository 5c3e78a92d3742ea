// Runs the load of `shared/driver/history.go` through Kvorum's Node client with its default settings, and prints the
// same history. The arguments are the key prefix and the endpoints. It runs until its standard input closes.
import { setTimeout as sleep } from "node:timers/promises";
import { Client } from "#/server/client/client.ts";
import { KeptLease } from "#/server/client/kept-lease.ts";
import { KeySpace } from "#/server/client/key-space.ts";
import type { Call, HistoryRecord } from "./history.ts";
import {
  CALL_TIMEOUT_MS,
  CALLS_PER_SECOND,
  FLUSH_EVERY_MS,
  HOLDERS,
  LEASE_TTL_SECONDS,
  monotonicMs,
} from "./workload.ts";

const [prefix = "", ...endpoints] = process.argv.slice(2);
const lines: string[] = [];
const caller = connect(0);
let acknowledged = -1;

process.stdin.on("end", () => process.exit(0)).resume();
setInterval(() => process.stdout.write(lines.splice(0).join("")), FLUSH_EVERY_MS);

const { header } = await caller.kv.range({ key: Buffer.from(prefix) });
for (let holder = 0; holder < HOLDERS; holder++) {
  const client = connect(holder % endpoints.length);
  await holdLease(client, holder);
  void watch(client, holder, Number(header?.revision) + 1);
}
const scheduleStartMs = monotonicMs();
for (let number = 0; ; number++) {
  const waitMs = scheduleStartMs + (number * 1000) / CALLS_PER_SECOND - monotonicMs();
  if (waitMs > 0) await sleep(waitMs);
  void call(number);
}

function connect(first: number): Client {
  return new Client({ endpoints: [...endpoints.slice(first), ...endpoints.slice(0, first)], ignoresProxy: true });
}

async function call(number: number): Promise<void> {
  const [kind, startMs] = [number % 4 < 2 ? "put" : "get", monotonicMs()] as const;
  const outcome = await (kind === "put" ? put(number) : get(acknowledged)).catch((error: Error) => ({
    error: error.message,
  }));
  print({ kind, number, startMs, atMs: monotonicMs(), ...outcome });
}

async function put(number: number): Promise<Pick<Call, "revision">> {
  const request = { key: Buffer.from(prefix + String(number)), value: Buffer.from("value") };
  const response = await caller.kv.put(request, { timeoutMs: CALL_TIMEOUT_MS });
  acknowledged = number;
  return { revision: Number(response.header?.revision) };
}

async function get(number: number): Promise<Pick<Call, "revision" | "isKeyMissing">> {
  const response = await caller.kv.range({ key: Buffer.from(prefix + String(number)) }, { timeoutMs: CALL_TIMEOUT_MS });
  return { revision: Number(response.header?.revision), isKeyMissing: number >= 0 && response.kvs.length === 0 };
}

async function holdLease(client: Client, holder: number): Promise<void> {
  const lease = await KeptLease.grant(client, { ttlSeconds: LEASE_TTL_SECONDS });
  print({ kind: "lease", holder, id: String(lease.id), atMs: monotonicMs() });
  lease.lost.addEventListener("abort", () => print({ kind: "lease-lost", holder, atMs: monotonicMs() }));
}

async function watch(client: Client, holder: number, fromRevision: number): Promise<void> {
  let error = "the watch returned";
  try {
    for await (const { changes } of new KeySpace(client, prefix).watch({ fromRevision })) {
      for (const change of changes) {
        const revision = change.kind === "put" ? change.entry.modRevision : 0;
        print({ kind: "event", holder, revision, atMs: monotonicMs() });
      }
    }
  } catch (cause) {
    error = String(cause);
  }
  print({ kind: "watch-ended", holder, error, atMs: monotonicMs() });
}

function print(record: HistoryRecord): void {
  lines.push(`${JSON.stringify(record)}\n`);
}
