import { create } from "@bufbuild/protobuf";
import { messageOf } from "../../../lib/base/message-of.ts";
import { KV, RangeRequestSchema, Watch, WatchRequestSchema } from "../../../lib/proto/gen/rpc_pb.js";
import { Code, RpcError } from "../../../lib/rpc/status.ts";
import { after } from "../../../lib/timers/after.ts";
import type { Origin, Upstream } from "../upstream/upstream.ts";

/** The timeouts of the health check's read and watch. */
const READ_TIMEOUT_MS = 1000;
const WATCH_TIMEOUT_MS = 3000;
/** The key that the health checks read and watch. It need not exist. */
const PROBE_KEY = Uint8Array.of(0x61);

/** A health result in etcd's JSON format. */
export interface Health {
  readonly health: "true" | "false";
  readonly reason: string;
}

/** Checks whether a linearizable read gets a response. A permission error also counts as healthy. */
export async function readHealth(upstream: Upstream): Promise<Health> {
  const [origin, stopTimer] = originWithTimeout(READ_TIMEOUT_MS);
  try {
    await upstream.unary(KV.method.range, create(RangeRequestSchema, { key: PROBE_KEY }), origin);
    return HEALTHY;
  } catch (error) {
    if (error instanceof RpcError && error.code === Code.PERMISSION_DENIED) return HEALTHY;
    return { health: "false", reason: `GET ERROR:${messageOf(error)}` };
  } finally {
    stopTimer();
  }
}

/** Checks whether the proxy itself serves reads and watches. `self` is a connection to its advertised address. */
export async function proxyHealth(self: Upstream | undefined): Promise<Health> {
  if (!self) return { health: "false", reason: "no connection to proxy" };
  const health = await readHealth(self);
  if (health.health === "false") return health;
  const stream = self.duplex(Watch.method.watch);
  const timer = after(WATCH_TIMEOUT_MS, () => stream.cancel());
  try {
    stream.send(create(WatchRequestSchema, { requestUnion: { case: "createRequest", value: { key: PROBE_KEY } } }));
    const first = await stream[Symbol.asyncIterator]().next();
    if (!first.done) return HEALTHY;
  } catch {
    // Any failure is reported as a watch timeout below.
  } finally {
    timer.cancel();
    stream.cancel();
  }
  return { health: "false", reason: "WATCH TIMEOUT" };
}

const HEALTHY: Health = { health: "true", reason: "" };

/** Returns a call context (`Origin`) that cancels its call after a timeout, and a function that stops the timer. */
function originWithTimeout(timeoutMs: number): readonly [Origin, () => void] {
  const timedOut = Promise.withResolvers<void>();
  const timer = after(timeoutMs, timedOut.resolve);
  const origin: Origin = { metadata: () => undefined, onCancelled: (run) => void timedOut.promise.then(run) };
  return [origin, () => timer.cancel()];
}
