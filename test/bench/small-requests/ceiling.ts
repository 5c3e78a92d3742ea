import { NODE_FLAGS } from "../../../tools/build/launcher.ts";
import { spawn, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { freePorts } from "../../support/network/free-ports.ts";
import { benchmark, type BenchmarkResult, type BenchmarkRun } from "./benchmark-tool.ts";

const children = new Set<ChildProcess>();
process.on("exit", () => {
  for (const child of children) child.kill("SIGKILL");
});

/**
 * Measures the throughput ceiling that the transport alone imposes. It sends the calls of each run to a server that
 * returns empty responses and has no store or Raft node.
 */
export async function ceiling(runs: readonly BenchmarkRun[]): Promise<readonly BenchmarkResult[]> {
  const [port = 0] = await freePorts(1);
  const main = join(import.meta.dirname, "empty-server.ts");
  const child = spawn(process.execPath, [...NODE_FLAGS, main, String(port)], {
    stdio: ["ignore", "pipe", "inherit"],
  });
  children.add(child);
  try {
    const endpoint = `127.0.0.1:${String(port)}`;
    await Promise.race([
      once(child.stdout, "data"),
      once(child, "exit").then(() => Promise.reject(new Error("the empty server exited"))),
    ]);
    const results: BenchmarkResult[] = [];
    // Warm up first, so that both sides of the comparison run JIT-compiled code.
    await benchmark(endpoint, { operation: "put", clients: 100, connections: 10, total: 10_000 });
    for (const run of runs) results.push(await benchmark(endpoint, run));
    return results;
  } finally {
    child.kill("SIGKILL");
    children.delete(child);
  }
}
