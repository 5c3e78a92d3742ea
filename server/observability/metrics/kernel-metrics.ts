import { readFileSync } from "node:fs";
import type { LabeledValue, Metrics } from "../../lib/ports/metrics.ts";
import { addressSpaceMax } from "../../lib/system/process-limits.ts";

/** Go's collector reports the kernel's number for an address space without a limit. */
const UNLIMITED_BYTES = 2 ** 64;

/** Registers the process metrics that etcd has and the library lacks. As there, the bytes are a network namespace's. */
export function registerKernelMetrics(metrics: Metrics): void {
  const receiveHelp = "The total number of bytes received in this process's network namespace.";
  metrics.counterFunc("process_network_receive_bytes_total", receiveHelp, () => ipCounter("InOctets"));
  const transmitHelp = "The total number of bytes sent in this process's network namespace.";
  metrics.counterFunc("process_network_transmit_bytes_total", transmitHelp, () => ipCounter("OutOctets"));
  const limitHelp = "The limit of this process's address space, in bytes.";
  metrics.gaugeFunc("process_virtual_memory_max_bytes", limitHelp, () => Math.min(addressSpaceMax(), UNLIMITED_BYTES));
}

/** Linux's file has a line of names and then a line of values. Returns no sample on a system without the counter. */
function ipCounter(name: string): number | readonly LabeledValue[] {
  try {
    const lines = readFileSync("/proc/self/net/netstat", "latin1").match(/^IpExt: .*/gm) ?? [];
    const [names = [], values = []] = lines.map((line) => line.split(" "));
    return names.includes(name) ? Number(values[names.indexOf(name)]) : [];
  } catch {
    return [];
  }
}
