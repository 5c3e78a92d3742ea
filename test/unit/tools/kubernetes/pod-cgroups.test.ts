import { mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { WORKERS } from "#/tools/kubernetes/layout.ts";
import { createWorkerCgroup, missingControllers } from "#/tools/kubernetes/pod-cgroups.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";

const [worker] = WORKERS;

/** Returns a folder in place of the root of cgroup v2. */
function unifiedRoot(controllers) {
  const root = tempFolder();
  writeFileSync(join(root, "cgroup.procs"), "");
  writeFileSync(join(root, "cgroup.controllers"), `${controllers}\n`);
  return root;
}

test.each([
  ["cpuset cpu io memory hugetlb pids rdma misc", "+cpu +cpuset +memory +pids +hugetlb"],
  ["cpuset cpu io memory pids", "+cpu +cpuset +memory +pids"],
])("on cgroup v2 with %s, a worker gets each controller that the kubelet demands", (available, enabled) => {
  const root = unifiedRoot(available);
  createWorkerCgroup(worker, root);
  for (const folder of [root, join(root, worker.cgroup)])
    expect(readFileSync(join(folder, "cgroup.subtree_control"), "utf8")).toBe(enabled);
  expect(missingControllers(root)).toEqual([]);
});

test("on cgroup v1, a worker gets a folder in each hierarchy", () => {
  const root = tempFolder();
  for (const name of ["cpu", "memory"]) mkdirSync(join(root, name));
  createWorkerCgroup(worker, root);
  expect(readdirSync(root, { recursive: true, encoding: "utf8" }).toSorted()).toEqual(
    ["cpu", "memory"].flatMap((name) => [name, name + worker.cgroup]),
  );
  expect(missingControllers(root)).toEqual(["cpuset", "pids"]);
});

test("a controller that the kernel has turned off is reported", () => {
  expect(missingControllers(unifiedRoot("cpuset cpu io pids"))).toEqual(["memory"]);
});
