import { console as inspectorConsole, type HeapProfiler, type Profiler } from "node:inspector";
import { Session } from "node:inspector/promises";
import { getHeapStatistics } from "node:v8";
import { must } from "../../lib/base/assert.ts";
import { after, type RunningTimer } from "../../lib/timers/after.ts";
import { encodePprof, heapText, type CallNode, type Measure } from "./pprof-encoding.ts";

/** Both periods are Go's. */
const CPU: Measure = { type: "cpu", unit: "nanoseconds", period: 10_000_000, periodType: "cpu", hasCounts: true };
const HEAP: Measure = { type: "inuse_space", unit: "bytes", period: 512 * 1024, periodType: "space", hasCounts: false };
const BUFFERS = { functionName: "(buffers outside the heap)", url: "", lineNumber: -1 };
/** How long V8's sampler keeps running after a CPU profile. A continuous profiler asks again within this time. */
const STANDBY_MS = 90_000;
const STANDBY_TITLE = "standby";

/** The live objects at one moment. */
export interface HeapProfile {
  readonly encode: () => Promise<Uint8Array>;
  readonly text: () => string;
}

/** Takes pprof profiles of this thread. Its inspector session stays within the process, and opens no port. */
export class V8Profiler {
  readonly #session = new Session();
  #standby: RunningTimer | undefined;

  /** Starts to sample allocations. V8 forgets a sample when it collects the object. */
  async start(): Promise<void> {
    this.#session.connect();
    await this.#session.post("HeapProfiler.startSampling", { samplingInterval: HEAP.period });
  }

  /** Returns the live objects by the stack that allocated them. V8 runs a full collection first. */
  async heap(): Promise<HeapProfile> {
    const { profile } = await this.#session.post("HeapProfiler.getSamplingProfile");
    const buffers = { callFrame: BUFFERS, amount: getHeapStatistics().external_memory, children: [] };
    const roots = [...profile.head.children.map(heapNode), buffers];
    return { encode: () => encodePprof(roots, HEAP), text: () => heapText(roots) };
  }

  /**
   * Samples the stack until `wait` resolves. Calls must not overlap.
   *
   * V8 walks its whole heap when its sampler starts, and stops the sampler with the last profile. A second profile, whose
   * result is dropped, therefore bridges the time until the next call.
   */
  async cpu(wait: () => Promise<void>): Promise<Uint8Array> {
    const session = this.#session;
    if (!this.#standby) {
      await session.post("Profiler.enable");
      await session.post("Profiler.setSamplingInterval", { interval: CPU.period / 1000 });
    }
    await session.post("Profiler.start");
    if (this.#standby) inspectorConsole.profileEnd(STANDBY_TITLE);
    this.#standby?.cancel();
    await wait();
    inspectorConsole.profile(STANDBY_TITLE);
    this.#standby = after(STANDBY_MS, () => this.#stopSampler(), { keepsAlive: false });
    const { profile } = await session.post("Profiler.stop");
    return encodePprof(cpuRoots(profile), CPU, (profile.endTime - profile.startTime) / 1000);
  }

  #stopSampler(): void {
    this.#standby = undefined;
    void this.#session.post("Profiler.disable");
  }
}

function heapNode({ callFrame, selfSize, children }: HeapProfiler.SamplingHeapProfileNode): CallNode {
  return { callFrame, amount: selfSize, children: children.map(heapNode) };
}

/** Returns the trees below V8's root. V8 also samples a thread that waits for input, and those samples are left out. */
function cpuRoots({ nodes }: Profiler.Profile): readonly CallNode[] {
  const nodesById = new Map(nodes.map((node) => [node.id, node]));
  const convert = ({ callFrame, hitCount = 0, children = [] }: Profiler.ProfileNode): CallNode => ({
    callFrame,
    amount: hitCount * CPU.period,
    children: children.map((id) => convert(must(nodesById.get(id)))),
  });
  return convert(must(nodes[0])).children.filter(({ callFrame }) => callFrame.functionName !== "(idle)");
}
