import { expect, test } from "vitest";
import { readCpuWaits } from "#/server/process/lifecycle/cpu-waits.ts";

test.each([
  ["cgroup v1", "4:cpu,cpuacct:/pod/c", "/sys/fs/cgroup/cpu/pod/cpu.stat", "nr_throttled 2\nthrottled_time 7000000\n"],
  ["cgroup v2", "0::/pod/c", "/sys/fs/cgroup/pod/cpu.stat", "nr_throttled 2\nthrottled_usec 7000\n"],
])("a member finds the throttling of an ancestor under %s", (_, group, path, stat) => {
  const files = {
    "/proc/self/cgroup": `5:cpuset:/x\n${group}\n`,
    "/proc/self/schedstat": "1 9000000 3\n",
    [path]: stat,
  };
  expect(readCpuWaits((name) => files[name] ?? "")).toEqual({ cpuWaitMs: 9, throttledMs: 7 });
});

test("a system without /proc has no waits", () => {
  expect(readCpuWaits(() => "")).toEqual({ cpuWaitMs: 0, throttledMs: 0 });
});
