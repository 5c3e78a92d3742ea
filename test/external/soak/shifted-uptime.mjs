/**
 * Preloaded into a member with `?leadMs=N`. At each SIGUSR2, `performance.now()` jumps in all threads to N ms before
 * the next multiple of 2^31 ms. When the main thread first reads a time beyond that multiple, it prints a line.
 */
import { writeSync } from "node:fs";
import { getEnvironmentData, isMainThread, setEnvironmentData } from "node:worker_threads";

const PERIOD_MS = 2 ** 31;
const leadMs = Number(new URL(import.meta.url).searchParams.get("leadMs"));
const realNow = performance.now.bind(performance);
let boundaryMs = Infinity;

if (isMainThread) {
  setEnvironmentData("uptimeShift", new Float64Array(new SharedArrayBuffer(Float64Array.BYTES_PER_ELEMENT)));
  process.on("SIGUSR2", () => {
    boundaryMs = Math.ceil(performance.now() / PERIOD_MS) * PERIOD_MS;
    shiftMs[0] = boundaryMs - leadMs - realNow();
    writeSync(2, `the uptime nears ${boundaryMs} ms\n`);
  });
}
const shiftMs = getEnvironmentData("uptimeShift");

performance.now = () => {
  const nowMs = realNow() + shiftMs[0];
  if (nowMs > boundaryMs) {
    writeSync(2, `the uptime has passed ${boundaryMs} ms\n`);
    boundaryMs = Infinity;
  }
  return nowMs;
};
