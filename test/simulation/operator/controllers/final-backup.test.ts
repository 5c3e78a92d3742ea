import { afterEach, beforeEach, expect, test } from "vitest";
import { KubeError } from "#/operator/kube/kube-error.ts";
import { Simulation } from "./simulation.ts";
import { SCENARIOS } from "./scenarios.ts";

const MINUTE_MS = 60_000;
const MAX_POLLS = 40;

let simulation: Simulation;
let events: string[];
let deletedMs: number;

beforeEach(async () => {
  simulation = await Simulation.start();
  events = [];
  simulation.kube.store.onChange(({ resource, type, object }) => {
    if (resource === "events.k8s.io/v1/events" && type === "ADDED")
      events.push(`${String(object["reason"])}: ${String(object["note"])}`);
  });
  await SCENARIOS.find(({ name }) => name === "a cluster is deleted after a final backup")?.prepare(simulation);
});
afterEach(() => simulation.stop());

async function deleteCluster(): Promise<void> {
  deletedMs = simulation.clock.nowMs;
  simulation.objects.delete("clusters", "x");
  const isGone = (): boolean => simulation.objects.list("clusters").length === 0;
  for (let poll = 0; poll < MAX_POLLS && !isGone(); poll++) {
    await simulation.runUntil("the simulation settles", () => true);
    if (!isGone()) simulation.passTime(MINUTE_MS / 2);
  }
  expect(isGone()).toBe(true);
}

test.each([
  ["a quota", "exceeded quota: team-quota", 10],
  ["an admission policy", "ValidatingAdmissionPolicy 'none-by-robots' denied request", 10],
  ["a namespace that is being deleted", "unable to create new content because it is being terminated", 0],
])(
  "if %s rejects the final backup, the cluster is deleted, its claims are kept, and an event gives the reason",
  async (_, message, minutes) => {
    simulation.kube.refuse = ({ verb, kind }) =>
      verb === "create" && kind === "EtcdBackup"
        ? new KubeError({ kind: "Forbidden" }, message, { status: 403 })
        : undefined;
    await deleteCluster();
    const elapsedMinutes = (simulation.clock.nowMs - deletedMs) / MINUTE_MS;
    expect(elapsedMinutes).toBeGreaterThanOrEqual(minutes);
    expect(elapsedMinutes).toBeLessThan(minutes + 2);
    expect(simulation.objects.list("claims")).toHaveLength(3);
    const failures = events.filter((note) => note.startsWith("FinalBackupFailed: "));
    expect(failures).toHaveLength(1);
    expect(failures[0]).toContain(message);
    expect(failures[0]).toContain("the PVCs are kept; delete them manually if you do not need their data");
  },
);

test("if the rejection stops in time, the backup is taken and the claims are deleted", async () => {
  const untilMs = simulation.clock.nowMs + 5 * MINUTE_MS;
  simulation.kube.refuse = ({ verb, kind }) =>
    verb === "create" && kind === "EtcdBackup" && simulation.clock.nowMs < untilMs
      ? new KubeError({ kind: "Forbidden" }, "exceeded quota", { status: 403 })
      : undefined;
  await deleteCluster();
  expect(simulation.environment.jobs.stores.snapshots.size).toBe(1);
  expect(simulation.objects.list("claims")).toEqual([]);
});
