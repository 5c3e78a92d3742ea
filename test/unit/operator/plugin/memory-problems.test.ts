import { expect, test } from "vitest";
import { clusterSummary } from "#/operator/plugin/status/cluster-summary.ts";
import { etcdCluster } from "#/test/support/operator/operator-objects.ts";

const exit = (reason, minutesAgo) => ({
  terminated: { reason, finishedAt: new Date(-60_000 * minutesAgo).toISOString() },
});
const pod = (name, states, memory?) => ({
  metadata: { name },
  spec: { containers: [{ name: "member", resources: { limits: { memory } } }] },
  status: { containerStatuses: [{ name: "member", state: { running: {} }, ...states }] },
});

function kills(...pods) {
  const scrapes = { texts: new Map(), failures: [] };
  const { problems } = clusterSummary({ cluster: etcdCluster(), pods, scrapes, nowMs: 0 });
  return problems.filter(({ reason }) => reason === "OOMKilled");
}

test("members that were killed for lack of memory are reported together, also if they run again", () => {
  const pods = [
    pod("x-0", { lastState: exit("OOMKilled", 5) }, "256Mi"),
    pod("x-1", { state: exit("OOMKilled", 0), lastState: exit("Error", 9) }),
  ];
  expect(kills(...pods)).toMatchObject([
    {
      message:
        "x-0 was killed 5m ago, with a memory limit of 256Mi; x-1 was killed 0s ago, when its node ran out of memory",
      remedy: expect.stringContaining("spec.resources.limits.memory"),
    },
  ]);
});

test("a kill stands once while the member's own line reports it", () => {
  const members = ["x-0", "x-1"].map((name) => ({ name, healthy: false }));
  const pods = [pod("x-0", { state: exit("OOMKilled", 0) }), pod("x-1", { lastState: exit("OOMKilled", 5) })];
  const inputs = { cluster: { ...etcdCluster(), status: { members } }, scrapes: { texts: new Map(), failures: [] } };
  const { problems } = clusterSummary({ ...inputs, pods, nowMs: 0 });
  expect(problems.find(({ reason }) => reason === "OOMKilled").message).toMatch(/^x-1 was killed [^;]*$/);
});

test.each([
  [80, []],
  [81, [expect.stringContaining("81% of its memory")]],
])("a key index at %i% of its limit has the problems %j", (bytes, expected) => {
  const texts = new Map([["x-0", `kvorum_index_memory_bytes ${bytes}\nkvorum_index_memory_limit_bytes 100\n`]]);
  const { problems } = clusterSummary({ cluster: etcdCluster(), scrapes: { texts, failures: [] }, nowMs: 0 });
  expect(problems.flatMap(({ reason, message }) => (reason === "MemoryLow" ? [message] : []))).toEqual(expected);
});

test.each([
  ["has never exited", {}],
  ["has exited for another reason", { lastState: exit("Error", 5) }],
  ["was killed more than a day ago", { lastState: exit("OOMKilled", 25 * 60) }],
])("a member that %s is not reported as short of memory", (_, states) => {
  expect(kills(pod("x-0", states, "256Mi"))).toEqual([]);
});
