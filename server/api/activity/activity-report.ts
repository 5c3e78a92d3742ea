import type { MessageInitShape } from "@bufbuild/protobuf";
import { must } from "../../lib/base/assert.ts";
import { bytesOf } from "../../lib/base/byte-string.ts";
import type { ConnectionAccount } from "../../lib/memory/connection-account.ts";
import type { CallerSchema, KeyLoadSchema, ReportResponseSchema } from "../../lib/proto/gen/kvorum_activity_pb.js";
import type { ActivityRecorder } from "./activity-recorder.ts";
import { mergeLoads } from "./heavy-hitters.ts";
import { callerOf, Load, type Caller } from "./load.ts";
import { LIST_ROWS, type Period, type Wait } from "./period.ts";
import { TopList } from "./top-list.ts";

const REPORTED_ROWS = 64;
/** One sample may stand for hundreds of operations, so a key that chance has picked would look hot. */
const MIN_KEY_SAMPLES = 3;
/** In the ranking of clients, an open watcher weighs as much as this much of the thread's time. */
const WATCHER_US = 100;

/** Returns the parts of a member's report that describe its last minute. */
export function activityReport(
  recorder: ActivityRecorder,
  connections: Iterable<ConnectionAccount>,
): MessageInitShape<typeof ReportResponseSchema> {
  const { periods } = recorder;
  const [start, end] = [must(periods[0]).start, recorder.readTotals()];
  const growth = (name: Exclude<keyof typeof end, "waitsUs">): number => end[name] - start[name];
  const ranking = (name: "work" | "prefixes" | "keys"): readonly Load[] =>
    mergeLoads(periods.flatMap((period) => period[name].loads)).slice(0, REPORTED_ROWS);
  const clients = mergeLoads([...periods.flatMap((period) => period.clients.loads), ...watchLoads(connections)]);
  return {
    seconds: growth("atMs") / 1000,
    calls: growth("calls"),
    waits: inSeconds(end.waitsUs, start.waitsUs),
    busySeconds: (growth("atMs") - growth("idleMs")) / 1000,
    cpuWaitSeconds: growth("cpuWaitMs") / 1000,
    throttledSeconds: growth("throttledMs") / 1000,
    walSeconds: Math.max(growth("walMs") / Math.max(1, growth("walAppends")), end.walStalledMs) / 1000,
    walAppends: growth("walAppends"),
    clients: clients.slice(0, REPORTED_ROWS).map((load) => ({
      caller: callerMessage(load.subject.caller),
      calls: load.count,
      receivedBytes: load.receivedBytes,
      sentBytes: load.sentBytes,
      watches: load.watches,
      threadSeconds: load.threadUs / 1e6,
      unreadSeconds: load.unreadUs / 1e6,
      rateLimitSeconds: load.rateLimitUs / 1e6,
    })),
    work: ranking("work").map(keyLoadMessage),
    prefixes: ranking("prefixes").map(keyLoadMessage),
    keys: ranking("keys")
      .filter(({ samples }) => samples >= MIN_KEY_SAMPLES)
      .map(keyLoadMessage),
    largest: best(periods, ({ largest }) => largest).map(({ item: { operation, key }, score: bytes }) => {
      return { operation, key: bytesOf(key), bytes };
    }),
    slowest: best(periods, ({ slowest }) => slowest).map(({ item: { caller, key, endUnixMs, waitsUs, ...rest } }) => {
      const times = { endUnixSeconds: endUnixMs / 1000, waits: inSeconds(waitsUs) };
      return { ...rest, ...times, caller: callerMessage(caller), key: bytesOf(key) };
    }),
  };
}

function* watchLoads(connections: Iterable<ConnectionAccount>): Generator<Load> {
  for (const { watches, user = "", link } of connections) {
    if (watches === 0) continue;
    yield Object.assign(new Load({ caller: callerOf(user, link.host) }), { watches, weight: watches * WATCHER_US });
  }
}

function best<T>(periods: readonly Period[], listOf: (period: Period) => TopList<T>): TopList<T>["entries"] {
  const list = new TopList<T>(LIST_ROWS);
  for (const period of periods) for (const entry of listOf(period).entries) list.add(entry);
  return list.entries;
}

function inSeconds(us: Partial<Record<Wait, number>>, earlierUs: typeof us = {}): Partial<Record<Wait, number>> {
  return Object.fromEntries(
    Object.entries(us).map(([wait, value]) => [wait, (value - (earlierUs[wait as Wait] ?? 0)) / 1e6]),
  );
}

/** A name that was cut off may end in half a character. */
function callerMessage({ user, address }: Caller = { user: "", address: "" }): MessageInitShape<typeof CallerSchema> {
  return { user: user.toWellFormed(), address };
}

function keyLoadMessage(load: Load): MessageInitShape<typeof KeyLoadSchema> {
  const { caller, operation = "", key = "" } = load.subject;
  const amounts = { count: load.count, bytes: load.receivedBytes + load.sentBytes, threadSeconds: load.threadUs / 1e6 };
  return { ...(caller && { caller: callerMessage(caller) }), operation, key: bytesOf(key), ...amounts };
}
