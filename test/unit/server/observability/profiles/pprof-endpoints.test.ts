import { once } from "node:events";
import { createServer } from "node:http";
import { connect, type AddressInfo } from "node:net";
import { expect, onTestFinished, test, vi } from "vitest";
import { PprofEndpoints } from "#/server/observability/profiles/pprof-endpoints.ts";

/** Serves a profiler that only waits, on a server that keeps half-closed connections open as the client port does. */
async function serve() {
  const profiler = {
    isRunning: false,
    heap: vi.fn(async () => ({ encode: async () => Buffer.from("heap"), text: () => "text" })),
    async cpu(wait: () => Promise<void>) {
      this.isRunning = true;
      await wait();
      this.isRunning = false;
      return Buffer.from("cpu");
    },
  };
  const handle = new PprofEndpoints(profiler).before(async (_, response) => void response.end("next"));
  const server = Object.assign(
    createServer((request, response) => void handle(request, response)),
    { httpAllowHalfOpen: true },
  );
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => server.close().closeAllConnections());
  const { port } = server.address() as AddressInfo;
  const get = async (path: string) => {
    const response = await fetch(`http://127.0.0.1:${port}${path}`);
    return `${response.status} ${await response.text()}`;
  };
  return { profiler, port, get };
}

test.each([
  ["/debug/pprof/", /^200 .*\/profile.*\/heap/s],
  ["/debug/pprof/heap?gc=1", /^200 heap$/],
  ["/debug/pprof/heap?debug=0", /^200 heap$/],
  ["/debug/pprof/heap?gc=1&debug=1", /^200 text/],
  ["/debug/pprof/allocs", /^200 heap$/],
  ["/debug/pprof/profile?seconds=1", /^200 cpu$/],
  ["/debug/pprof/goroutine?debug=2", /^404 Unknown profile.*\/profile.*\/heap/s],
  ["/debug/pprof/heap?seconds=5", /^400 .*-diff_base/],
  ...["0", "-1", "1.5", "301", "soon"].map((n) => [`/debug/pprof/profile?seconds=${n}`, /^400 .*from 1 to 300/]),
  ["/debug/pprofs", /^200 next$/],
] as [string, RegExp][])("GET %s", async (path, expected) => {
  expect(await (await serve()).get(path)).toMatch(expected);
});

test.each(["end", "resetAndDestroy"] as const)(
  "a CPU profile excludes another until its client disconnects with %s",
  async (disconnect) => {
    const { profiler, port, get } = await serve();
    const socket = connect(port, "127.0.0.1").resume();
    socket.write("GET /debug/pprof/profile?seconds=300 HTTP/1.1\r\nHost: a\r\n\r\n");
    await expect.poll(() => profiler.isRunning).toBe(true);
    expect(await get("/debug/pprof/profile")).toMatch(/^500 .*cpu profiling already in use/);
    socket[disconnect]();
    await expect.poll(() => profiler.isRunning).toBe(false);
    expect(await get("/debug/pprof/profile?seconds=1")).toBe("200 cpu");
  },
);

test("scrapes of allocs share one collection for two minutes, and heap always takes its own", async () => {
  vi.useFakeTimers({ toFake: ["performance"] });
  onTestFinished(() => void vi.useRealTimers());
  const { profiler, get } = await serve();
  const collectionsAfter = async (name: string, delayMs: number) => {
    vi.advanceTimersByTime(delayMs);
    await get(`/debug/pprof/${name}`);
    return profiler.heap.mock.calls.length;
  };
  expect(await collectionsAfter("allocs", 0)).toBe(1);
  expect(await collectionsAfter("allocs", 119_000)).toBe(1);
  expect(await collectionsAfter("allocs", 2000)).toBe(2);
  expect(await collectionsAfter("heap", 0)).toBe(3);
});
