import { expect, onTestFinished, test, vi } from "vitest";
import { DisturbanceMeter, parseMachineStat } from "#/test/bench/shared/disturbance-meter.ts";
import { disturbanceReasons, machinePercent } from "#/test/bench/shared/disturbance.ts";
import { otherProgramsCpuSeconds, parseProcess } from "#/test/bench/shared/other-programs.ts";
import { SpeedProbe } from "#/test/bench/shared/speed-probe.ts";

const COUNTERS = { seconds: 100, cores: 2, stealSeconds: 7, otherCpuSeconds: 30 };

function measured(step, server, signals) {
  return { step, server, disturbance: { stealPercent: 20, otherCpuPercent: 20, stallMs: 400, ...signals } };
}

test.each([
  [{}, []],
  [{ stealPercent: 40 }, ["steal time 40.0%, above 20%"]],
  [{ otherCpuPercent: 21 }, ["other programs' CPU 21.0%, above 20%"]],
  [{ stallMs: 401 }, ["longest stall 401.0 ms, above 400 ms"]],
])("only a signal above its threshold is a reason: %j", (signal, expected) => {
  expect(disturbanceReasons([measured("get", "etcd", signal)])).toEqual(expected.map((text) => `${text} (get, etcd)`));
});

test.each([
  [200, 250, []],
  [200, 260, ["machine 30.0% slower, above 25% (get, Kvorum)"]],
  [300, 200, ["machine 50.0% slower, above 25% (get, etcd)"]],
  [undefined, 900, []],
])("probes of %s and %s µs are compared within their step", (etcd, kvorum, expected) => {
  const round = [
    measured("fill", "etcd", { probeMicros: 50 }),
    measured("get", "etcd", { probeMicros: etcd }),
    measured("get", "Kvorum", { probeMicros: kvorum }),
  ];
  expect(disturbanceReasons(round)).toEqual(expected);
});

test("the probe reports the mean of enough runs, and ignores preempted ones", () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  let workMs = 0;
  const probe = new SpeedProbe(() => vi.advanceTimersByTime(workMs));
  const means = Array.from({ length: 30 }, (_, run) => {
    workMs = run % 3 === 0 ? 50 : 2;
    probe.run();
    return probe.meanMicros;
  });
  expect(means.slice(-2)).toEqual([undefined, 2000]);
});

test.each([
  [49, 2980],
  [51, 3020],
])("the probe follows the share of slow runs: %i of 100 give %i µs", (slowRuns, micros) => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  let run = 0;
  const probe = new SpeedProbe(() => vi.advanceTimersByTime(run < slowRuns ? 4 : 2));
  for (; run < 100; run++) probe.run();
  expect(probe.meanMicros).toBe(micros);
});

test("the probe does not run during another server's time slice", async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  using meter = new DisturbanceMeter(
    () => COUNTERS,
    () => 0,
  );
  await meter.suspendProbe(vi.advanceTimersByTimeAsync(5000));
  expect(meter.read().probeMicros).toBeUndefined();
  vi.advanceTimersByTime(5000);
  expect(meter.read().probeMicros).toBe(0);
});

test("brief work during a short step is a small share", () => {
  expect(machinePercent(0.1, 0.1, 2)).toBe(1);
});

test("the meter reports shares of all cores since its start", () => {
  let counters = COUNTERS;
  using meter = new DisturbanceMeter(
    () => counters,
    () => 0,
  );
  counters = { seconds: 110, cores: 2, stealSeconds: 8, otherCpuSeconds: 40 };
  expect(meter.read()).toEqual({ stealPercent: 5, otherCpuPercent: 50, stallMs: 0 });
});

test("a stall is the longest idle time beyond the timer's period", () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  let idleMs = 5000;
  using meter = new DisturbanceMeter(
    () => COUNTERS,
    () => idleMs,
  );
  for (const waitedMs of [100, 700, 0, 150]) {
    idleMs += waitedMs;
    vi.advanceTimersToNextTimer();
  }
  expect(meter.read().stallMs).toBe(600);
});

test("the steal time and the cores come from /proc/stat", () => {
  expect(parseMachineStat("cpu  1 2 3 4 5 6 7 250 0 0\ncpu0 1\ncpu1 1\nintr 5")).toEqual({
    cores: 2,
    stealSeconds: 2.5,
  });
});

test("a process's CPU time includes its exited children, and a kernel thread is left out", () => {
  const usage = parseProcess("7 (a) b) S 3 7 7 0 -1 4194304 9 9 9 9 100 200 300 400 20", "PPid:\t3\nTracerPid:\t8\n");
  expect(usage).toEqual({ pid: 7, parentPid: 3, tracerPid: 8, cpuSeconds: 10 });
  expect(parseProcess("9 (kworker/0:1) I 2 0 0 0 -1 69238880 0 0 0 0 0 50 0 0 20", "")).toBeUndefined();
});

test("the benchmark's descendants and their tracers are not other programs", () => {
  const processes = [
    { pid: 1, parentPid: 0, tracerPid: 0, cpuSeconds: 1 },
    { pid: 5, parentPid: 11, tracerPid: 0, cpuSeconds: 100 },
    { pid: 10, parentPid: 1, tracerPid: 0, cpuSeconds: 100 },
    { pid: 11, parentPid: 10, tracerPid: 12, cpuSeconds: 100 },
    { pid: 12, parentPid: 1, tracerPid: 0, cpuSeconds: 100 },
    { pid: 13, parentPid: 1, tracerPid: 0, cpuSeconds: 2 },
  ];
  expect(otherProgramsCpuSeconds(processes, 10)).toBe(3);
});
