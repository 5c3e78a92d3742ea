import type { IncomingMessage, ServerResponse } from "node:http";
import { getHeapStatistics } from "node:v8";
import { after } from "../../lib/timers/after.ts";
import { sharedWork } from "../../lib/timers/shared-work.ts";
import type { HeapProfile, V8Profiler } from "./v8-profiler.ts";

/** Go's default. */
const DEFAULT_SECONDS = 30;
/** V8 keeps every sample in memory, and converts them all in one task at the end. */
const MAX_SECONDS = 300;
/** V8 walks its whole heap in one task for either profile. It is about three times as fast as this. */
const WALKED_BYTES_PER_MS = 256 * 1024;
const WOULD_CAUSE_ELECTION =
  "This member leads, and its heap is so large that a profile's pause could cause an election: " +
  'profile a follower, or run "etcdctl move-leader" first';
/** Go's heap profile dates from its last collection, which may be this old. */
const MAX_ALLOCS_AGE_MS = 120_000;
const PATH = /^\/debug\/pprof(?:\/([^?]*))?(?:\?(.*))?$/s;
const INDEX = `Kvorum has these profiles, which "go tool pprof" opens:
/debug/pprof/profile?seconds=${DEFAULT_SECONDS}  CPU time of the main thread
/debug/pprof/heap                memory in use; add ?debug=1 for text
/debug/pprof/allocs              the same, but up to two minutes old`;

type Profiles = Pick<V8Profiler, "cpu" | "heap">;
type Handler = (request: IncomingMessage, response: ServerResponse) => Promise<void>;

/** Serves `/debug/pprof/` in a member and in the gRPC proxy, with the paths and headers of Go's net/http/pprof. */
export class PprofEndpoints {
  readonly #profiler: Profiles;
  readonly #heap: () => Promise<HeapProfile>;
  #recentHeap: { readonly profile: Promise<HeapProfile>; readonly takenMs: number } | undefined;
  #isProfiling = false;
  /** Returns how long a pause of this process must be to cause an election. */
  harmfulPauseMs = (): number => Infinity;

  /** Loads the profiler and its library. Call it at the start, because a running member must not need its files. */
  static async load(): Promise<PprofEndpoints> {
    const profiler = new (await import("./v8-profiler.ts")).V8Profiler();
    await profiler.start();
    return new PprofEndpoints(profiler);
  }

  constructor(profiler: Profiles) {
    this.#profiler = profiler;
    this.#heap = sharedWork(() => profiler.heap());
  }

  /** Returns a handler that passes all other paths to `next`. */
  before(next: Handler): Handler {
    return async (request, response) => {
      const match = PATH.exec(request.url ?? "");
      if (!match) return next(request, response);
      const [, name = "", query = ""] = match;
      // URLSearchParams would take seconds for a query of a megabyte.
      const seconds = /(?:^|&)seconds=([^&]+)/.exec(query)?.[1];
      if (name === "") return sendText(response, 200, INDEX);
      if (!["profile", "heap", "allocs"].includes(name)) return sendText(response, 404, `Unknown profile. ${INDEX}`);
      if (getHeapStatistics().used_heap_size > this.harmfulPauseMs() * WALKED_BYTES_PER_MS)
        return sendText(response, 503, WOULD_CAUSE_ELECTION);
      if (name === "profile") return this.#serveCpu(Number(seconds ?? DEFAULT_SECONDS), request, response);
      if (seconds !== undefined)
        return sendText(
          response,
          400,
          'A heap profile takes no "seconds": compare two with "go tool pprof -diff_base"',
        );
      const profile = await (name === "heap" ? this.#heap() : this.#allocs());
      if (/(?:^|&)debug=[1-9]/.test(query)) return sendText(response, 200, profile.text());
      sendProfile(response, name, await profile.encode());
    };
  }

  /** Continuous profilers fetch this every few seconds, and each new profile costs a full collection. */
  #allocs(): Promise<HeapProfile> {
    const nowMs = performance.now();
    if (!this.#recentHeap || nowMs - this.#recentHeap.takenMs > MAX_ALLOCS_AGE_MS)
      this.#recentHeap = { profile: this.#heap(), takenMs: nowMs };
    return this.#recentHeap.profile;
  }

  async #serveCpu(seconds: number, request: IncomingMessage, response: ServerResponse): Promise<void> {
    if (!Number.isInteger(seconds) || seconds < 1 || seconds > MAX_SECONDS)
      return sendText(response, 400, `"seconds" must be a whole number from 1 to ${MAX_SECONDS}`);
    if (this.#isProfiling)
      return sendText(response, 500, "Could not enable CPU profiling: cpu profiling already in use");
    this.#isProfiling = true;
    try {
      const profile = await this.#profiler.cpu(() => waitWhileConnected(seconds * 1000, request, response));
      sendProfile(response, "profile", profile);
    } finally {
      this.#isProfiling = false;
    }
  }
}

/** The server keeps a GET's response open after the end of its input, so a disconnect may show only on the socket. */
async function waitWhileConnected(
  delayMs: number,
  { socket }: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  if (socket.readableEnded || socket.destroyed || response.destroyed) return;
  const { promise, resolve } = Promise.withResolvers<void>();
  const timer = after(delayMs, resolve);
  socket.once("end", resolve);
  response.once("close", resolve);
  await promise;
  timer.cancel();
  socket.off("end", resolve);
}

function sendProfile(response: ServerResponse, name: string, profile: Uint8Array): void {
  const file = { "Content-Disposition": `attachment; filename="${name}"`, "Content-Length": profile.length };
  response.writeHead(200, { "Content-Type": "application/octet-stream", ...file }).end(profile);
}

/** `go tool pprof` prints the text of an error only if the response has the header X-Go-Pprof. */
function sendText(response: ServerResponse, status: number, text: string): void {
  response.writeHead(status, { "Content-Type": "text/plain; charset=utf-8", "X-Go-Pprof": "1" }).end(`${text}\n`);
}
