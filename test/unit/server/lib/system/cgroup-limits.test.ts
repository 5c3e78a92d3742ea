import { expect, test } from "vitest";
import { cgroupFreeTasks, cgroupMemoryLimit } from "#/server/lib/system/cgroup-limits.ts";

const V1_UNLIMITED = "9223372036854771712\n";
const V1 = "5:cpu,cpuacct:/docker/abc\n4:memory:/docker/abc\n0::/\n";
const V2 = "0::/etcd.slice/etcd.service\n";

test.each([
  ["a container under v1", V1, { "memory/memory.limit_in_bytes": "1000\n" }, 1000],
  [
    "a reservation under v1",
    V1,
    { "memory/memory.limit_in_bytes": V1_UNLIMITED, "memory/memory.soft_limit_in_bytes": "64\n" },
    Number(V1_UNLIMITED),
  ],
  [
    "a container under v1 whose parent is not mounted",
    V1,
    { "memory/memory.limit_in_bytes": V1_UNLIMITED, "memory/memory.stat": "rss 5\nhierarchical_memory_limit 1000\n" },
    1000,
  ],
  ["a container under v2", "0::/\n", { "memory.max": "1000\n", "memory.high": "max\n", "memory.low": "64\n" }, 1000],
  ["a slice under v2", V2, { "etcd.slice/memory.max": "1000\n", "etcd.slice/etcd.service/memory.max": "2000\n" }, 1000],
  ["a throttled service under v2", V2, { "etcd.slice/etcd.service/memory.high": "900\n" }, 900],
  ["a service without a limit", V2, { "etcd.slice/etcd.service/memory.max": "max\n" }, Infinity],
  ["a system without cgroups", "", {}, Infinity],
])("finds the limit of %s", (_, groups, files, limit) => {
  expect(cgroupMemoryLimit(reader(groups, files))).toBe(limit);
});

test.each([
  ["a container under v1", "3:pids:/docker/abc\n", { "pids/pids.max": "30\n", "pids/pids.current": "4\n" }, 26],
  [
    "a slice that other services fill",
    V2,
    { "etcd.slice/pids.max": "100\n", "etcd.slice/pids.current": "90\n", "etcd.slice/etcd.service/pids.max": "50\n" },
    10,
  ],
  ["a service without a limit", V2, { "etcd.slice/pids.max": "max\n", "etcd.slice/pids.current": "4\n" }, Infinity],
  ["a system without cgroups", "", {}, Infinity],
])("finds the free tasks of %s", (_, groups, files, free) => {
  expect(cgroupFreeTasks(reader(groups, files))).toBe(free);
});

function reader(groups, files) {
  return (path) => (path.endsWith("self/cgroup") ? groups : (files[path.replace("/sys/fs/cgroup/", "")] ?? ""));
}
