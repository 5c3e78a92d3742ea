import { beforeEach, expect, test, vi } from "vitest";
import { condition, run, SERVING, useTwoContexts } from "./two-contexts.ts";

/** The revision in the metrics of each member that responds. */
const revisions = vi.hoisted(() => new Map<string, number>());

vi.mock(import("#/operator/plugin/members/member-metrics.ts"), async (original) => ({
  ...(await original()),
  scrapeMembers: (_session, pods) => {
    const names = pods.map(({ metadata }) => metadata.name).filter((name) => revisions.has(name));
    const texts = new Map(names.map((name) => [name, `etcd_debugging_mvcc_current_revision ${revisions.get(name)}\n`]));
    return Promise.resolve({ texts, failures: [] });
  },
}));

const { east, west } = useTwoContexts();
const FAILOVER = "failover west --partner-context east --no-wait";
const row = (name: string): object => ({ name, phase: "Running", healthy: false, revision: 5 });

// The link is cut. Both statuses date from revision 5, and both sites have reached 9 since.
beforeEach(() => {
  west.create("Standby", {
    clusterID: "c1",
    quorumLostAt: "2026-01-01T00:00:00Z",
    members: [{ ...row("west-0"), survivor: { rank: 1, message: "west-0 survives" } }],
    conditions: [condition("RecoveryPossible", "True", "SurvivorFound")],
  });
  const conditions = [...SERVING, condition("Paused", "True", "Paused")];
  east.create("Primary", { clusterID: "c1", highestRevision: 5, members: [row("east-0")], conditions });
  for (const site of [east, west]) site.startPod();
  revisions.set("east-0", 9).set("west-0", 9);
});

test.each<[string, () => unknown, RegExp]>([
  [
    "a write that no status shows",
    () => revisions.set("east-0", 10),
    /east is at revision 10 now, and west-0 at 9: the writes in between are lost/,
  ],
  ["the writes that may still come", () => undefined, /and west-0 at 9\.\nAny write that east acknowledges from now/],
  [
    "a member that may be further",
    () => east.report({ members: [row("east-0"), row("east-1")] }),
    /east-1 did not respond, and may have later writes/,
  ],
  [
    "an unknown loss if no member responds",
    () => revisions.delete("east-0"),
    /unknown how many writes of east are lost.*\neast has reached at least revision 5/,
  ],
  [
    "an unknown loss if the pods cannot be listed",
    () => east.kube.fail(({ verb }) => (verb === "list" ? { kind: "status", code: 403 } : undefined)),
    /unknown how many writes of east are lost/,
  ],
  ["an unknown loss if that Kubernetes is down", () => east.kube.down(), /unknown how many writes of east are lost/],
])("the question of a failover names %s", async (_, change, text) => {
  await change();
  const { stderr } = await run(FAILOVER, ["n\n"]);
  expect(stderr).toMatch(new RegExp(`${text.source}[^]*Continue\\?`));
});

test.each([
  [9, 10, "stops before the fence"],
  [9, 9, "continues"],
  [10, 11, "continues"],
])("if east is at revision %i in the question and at %i after it, the failover %s", async (before, after, outcome) => {
  revisions.set("east-0", before);
  function* answer(): Generator<string> {
    revisions.set("east-0", after);
    yield "y\n";
  }
  east.after("patch", () => east.objects.delete("pods", "east-0"));
  const { code, stderr } = await run(FAILOVER, answer());
  const hasStopped = outcome !== "continues";
  expect([code, stderr.includes("east has accepted writes since the question")]).toEqual([
    Number(hasStopped),
    hasStopped,
  ]);
  expect([east.writes.length === 0, west.writes.length === 0]).toEqual([hasStopped, hasStopped]);
});
