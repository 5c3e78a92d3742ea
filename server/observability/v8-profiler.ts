import type { HeapProfiler, Profiler } from "node:inspector";
import { Session } from "node:inspector/promises";
import { getHeapStatistics } from "node:v8";
import { must } from "../base/assert.ts";
import { encodePprof, type CallNode, type Measure } from "./pprof-encoding.ts";

/** Both periods are Go's. */
const CPU: Measure = { type: "cpu", unit: "nanoseconds", period: 10_000_000 };
const HEAP: Measure = { type: "inuse_space", unit: "bytes", period: 512 * 1024 };
const BUFFERS = { functionName: "(buffers outside the heap)", url: "", lineNumber: -1 };

/** Takes pprof profiles of this thread. Its inspector session stays within the process, and opens no port. */
export class V8Profiler {
  readonly #session = new Session();

  /** Starts to sample allocations. V8 forgets a sample when it collects the object. */
  async start(): Promise<void> {
    this.#session.connect();
    await this.#session.post("HeapProfiler.startSampling", { samplingInterval: HEAP.period });
  }

  /** Returns the live objects by the stack that allocated them. V8 runs a full collection first. */
  async heap(): Promise<Uint8Array> {
    const { profile } = await this.#session.post("HeapProfiler.getSamplingProfile");
    const buffers = { callFrame: BUFFERS, amount: getHeapStatistics().external_memory, children: [] };
    return encodePprof([...profile.head.children.map(heapNode), buffers], HEAP);
  }

  /** Samples the stack until `wait` resolves. Calls must not overlap. */
  async cpu(wait: () => Promise<void>): Promise<Uint8Array> {
    const session = this.#session;
    await session.post("Profiler.enable");
    try {
      await session.post("Profiler.setSamplingInterval", { interval: CPU.period / 1000 });
      await session.post("Profiler.start");
      await wait();
      const { profile } = await session.post("Profiler.stop");
      return await encodePprof(cpuRoots(profile), CPU, (profile.endTime - profile.startTime) / 1000);
    } finally {
      await session.post("Profiler.disable");
    }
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
