import { describe, expect, onTestFinished, test, vi } from "vitest";
import { LABELS } from "#/operator/types/names.ts";
import { etcdCluster, etcdRestore, PLAIN } from "#/test/support/operator/operator-objects.ts";
import { isClusterHealthy } from "../scenarios.ts";
import { Simulation } from "../simulation.ts";
import { DisasterCourse } from "./disaster-course.ts";
import { EARLIER_FORMATS } from "./earlier-formats.ts";
import { ReplacementCourse } from "./replacement-course.ts";

const SPEC = { replicas: 2, storage: { size: "1Gi" }, ...PLAIN };

/** Starts a course, and plays the moves. The last one is the request. */
async function after(starting, ...script) {
  const course = await starting;
  for (const [index, [move, ...args]] of script.entries())
    expect(await course.play(move, args, { write: 1 }[move] ?? (index + 1 < script.length ? undefined : 0))).toBe(true);
  return course.simulation;
}

const PROCEDURES = [
  {
    name: "a creation",
    history: [],
    async begin() {
      const simulation = await Simulation.start();
      simulation.objects.create("clusters", etcdCluster(SPEC));
      return simulation;
    },
  },
  {
    name: "a restore into a new cluster",
    site: "y",
    history: [1],
    async begin() {
      const { simulation } = await ReplacementCourse.start(1);
      simulation.objects.create("restores", etcdRestore({ source: { backupRef: { name: "b1" } }, template: SPEC }));
      return simulation;
    },
  },
  {
    name: "a restore in place",
    history: [1],
    begin: () => after(ReplacementCourse.start(2), ["write", "x"], ["restore", "x"]),
  },
  {
    name: "a recovery",
    history: [1, 2],
    begin: () => after(ReplacementCourse.start(2), ["crashAllBut", "x", 0], ["recoverFrom", "x", "Newest", "s"]),
  },
  ...[false, true].map((hasStore) => ({
    name: hasStore ? "a failover through a store" : "a failover in place",
    site: "y",
    history: [1, 2],
    isFailover: true,
    begin: () => after(DisasterCourse.start(2), ["loseSite", "x"], ["recover", "y", hasStore]),
  })),
];

describe.each(Object.entries(EARLIER_FORMATS))("an upgrade from %s", (_, storeAsEarlier) => {
  test.each(PROCEDURES)("finishes $name at every step", async (procedure) => {
    const rounds = await run(procedure, Infinity);
    expect(rounds.length).toBeGreaterThan(2);
    for (const round of rounds)
      await run(procedure, round, storeAsEarlier).catch((error) => {
        throw new Error(`after an upgrade in round ${round}`, { cause: error });
      });
  });
});

test("outdated CRDs cost a stored restore nothing, and an event says to update them", async () => {
  const simulation = await PROCEDURES[2].begin();
  onTestFinished(() => simulation.stop());
  const status = () => simulation.cluster().status;
  while (status().seeding?.phase !== "Prepare") await simulation.runRound();
  EARLIER_FORMATS.e8db7215(simulation, "x");
  const { restoring } = status();
  const { store } = simulation.kube;
  const mergePatch = store.mergePatch.bind(store);
  const pruning = vi.spyOn(store, "mergePatch").mockImplementation((target, body, writer) => {
    const { cause, source, phase } = body.status?.seeding ?? {};
    const pruned = body.status?.seeding && {
      status: { ...body.status, seeding: JSON.parse(JSON.stringify({ cause, source, phase })) },
    };
    return mergePatch(target, { ...body, ...pruned }, writer);
  });
  await simulation.upgrade(simulation.platform.image);
  for (let round = 0; round < 5; round++) await simulation.runRound();
  expect(status().restoring).toEqual(restoring);
  expect(simulation.objects.list("events").at(-1).note).toContain("apply the CRDs");
  pruning.mockRestore();
  await simulation.runUntil("x is healthy", () => !status().seeding && isClusterHealthy(simulation));
});

/** Runs a procedure, with an upgrade before the given round. Returns the rounds that begin with a new stored state. */
async function run({ begin, site = "x", history, isFailover = false }, upgradeRound, storeAsEarlier) {
  const simulation = await begin();
  const { objects, members } = simulation;
  const status = () => objects.find("clusters", site)?.status ?? {};
  const rounds = new Map();
  const { clusterID: formerClusterID } = status();
  const isOver = () =>
    ![undefined, formerClusterID].includes(status().clusterID) && !status().restoring && !status().seeding;
  try {
    for (let round = 0; round < upgradeRound && !isOver(); round++) {
      if (round > 200) throw new Error(`the procedure does not end: ${JSON.stringify(status())}`);
      await simulation.runRound();
      if (!rounds.has(storedState(objects, site))) rounds.set(storedState(objects, site), round + 1);
    }
    storeAsEarlier?.(simulation, site);
    await simulation.upgrade(simulation.platform.image);
    await simulation.runUntil(`${site} is healthy`, () => isOver() && isClusterHealthy(simulation, site));
    expect(members.allRafts.find(({ clusterId }) => clusterId === status().clusterID).history).toEqual(history);
    expect([status().seed, objects.find("jobs", `${site}-archive`)]).toEqual([undefined, undefined]);
    expect(status().lastFailover?.formerClusterID).toBe(isFailover ? formerClusterID : undefined);
    expect(objects.list("restores").filter((restore) => restore.status.phase !== "Completed")).toEqual([]);
    return [...rounds.values()];
  } finally {
    simulation.stop();
  }
}

/** Summarizes what a procedure has stored, which is all that an upgraded operator has to go on. */
function storedState(objects, site) {
  const { clusterID, seeding } = objects.find("clusters", site)?.status ?? {};
  const states = ["jobs", "backups", "restores", "claims"].flatMap((kind) =>
    objects
      .list(kind)
      .map(({ metadata, status }) => [
        metadata.labels?.[LABELS.component] ?? kind,
        metadata.deletionTimestamp !== undefined,
        Object.keys(metadata.annotations ?? {}),
        status?.phase ?? status?.succeeded,
      ]),
  );
  const { replicas } = objects.find("statefulSets", site)?.spec ?? {};
  return JSON.stringify([
    Object.keys(seeding ?? {}),
    seeding?.permit?.started,
    clusterID,
    seeding?.phase,
    replicas,
    states,
  ]);
}
