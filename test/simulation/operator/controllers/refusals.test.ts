import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { KubeError } from "../../../../operator/kube/kube-error.ts";
import { findCondition } from "../../../../operator/types/condition.ts";
import { course } from "./course.ts";
import { differences, endState } from "./end-state.ts";
import type { KubeWrite } from "./memory-kube.ts";
import { Simulation } from "./simulation.ts";
import { SITUATIONS, type Situation } from "./situations.ts";

const WORDS = "exceeded quota: team-quota";

function forbidden(): KubeError {
  return new KubeError({ kind: "Forbidden" }, WORDS, { status: 403 });
}

function progressing(simulation: Simulation) {
  return findCondition(simulation.cluster().status?.conditions, "Progressing");
}

const situation = (name: string): Situation => {
  const found = SITUATIONS.find((each) => each.name === name);
  if (!found) throw new Error(`there is no situation "${name}"`);
  return found;
};

describe("a StorageClass that cannot expand, and a larger size in the same edit as two more members", () => {
  let simulation: Simulation;
  let events: string[];

  beforeEach(async () => {
    simulation = await Simulation.start();
    events = [];
    simulation.kube.store.onChange(({ resource, type, object }) => {
      if (resource === "events.k8s.io/v1/events" && type === "ADDED") events.push(String(object["reason"]));
    });
    await situation("three become five").prepare(simulation);
    simulation.kube.refuse = ({ verb, kind }) =>
      verb === "patch" && kind === "PersistentVolumeClaim" && simulation.cluster().spec.storage.size === "2Gi"
        ? forbidden()
        : undefined;
    simulation.objects.patch("clusters", "x", { spec: { replicas: 5, storage: { size: "2Gi" } } });
  });
  afterEach(() => simulation.stop());

  const isFive = (): boolean => {
    const { voters, readyReplicas, operation } = simulation.cluster().status ?? {};
    return voters === 5 && readyReplicas === 5 && operation === undefined;
  };

  test("is told within seconds, and everything else goes on", async () => {
    await simulation.untilAtRest("it is told", () => progressing(simulation)?.reason === "ObjectRefused");
    await simulation.untilAtRest("five members are there", isFive);
    expect(progressing(simulation)).toMatchObject({
      status: "False",
      reason: "ObjectRefused",
      message: expect.stringContaining(WORDS) as string,
    });
    expect(events.filter((reason) => reason === "ObjectRefused").length).toBeGreaterThan(0);
    expect(events).not.toContain("StepFailed");
  });

  test("does not keep a lost disk from being replaced", async () => {
    await simulation.untilAtRest("five members are there", isFive);
    simulation.objects.delete("claims", "data-x-1");
    simulation.objects.delete("pods", "x-1");
    const [raft] = simulation.members.rafts.values();
    await simulation.untilAtRest("the member is replaced", () => raft?.everMembers === 6 && isFive());
  });

  test("can be taken back", async () => {
    await simulation.untilAtRest("five members are there", isFive);
    simulation.objects.patch("clusters", "x", { spec: { storage: { size: "1Gi" } } });
    await simulation.untilAtRest("all is as wanted", () => progressing(simulation)?.reason === "AsWanted");
  });

  test("restarts no pod, neither refused nor done", async () => {
    await simulation.untilAtRest("five members are there", isFive);
    simulation.kube.refuse = () => undefined;
    await simulation.untilAtRest("all is as wanted", () => progressing(simulation)?.reason === "AsWanted");
    expect(simulation.nature.everPods).toBe(5);
  });
});

/** What the operator writes for a cluster beside the EtcdCluster itself. */
const WRITTEN = [
  "ServiceAccount",
  "Service",
  "NetworkPolicy",
  "PodDisruptionBudget",
  "StatefulSet",
  "Pod",
  "PersistentVolumeClaim",
];
const SITUATIONS_OF_CLUSTERS = SITUATIONS.filter(({ name }) => !/backup|schedule|user/.test(name));

/** Longer than a status may be wrong. */
const REFUSED_MS = 90_000;

/** Lives a situation in which the first write of a kind, and all such writes for a while after it, are refused. */
async function refusedFor({ prepare, run }: Situation, refused: string): Promise<readonly string[]> {
  const simulation = await Simulation.start();
  try {
    await prepare(simulation);
    let untilMs = 0;
    simulation.kube.refuse = (write) => {
      if (textOf(write) !== refused) return undefined;
      untilMs ||= simulation.clock.nowMs + REFUSED_MS;
      return simulation.clock.nowMs < untilMs ? forbidden() : undefined;
    };
    await run(simulation);
    if (untilMs === 0) throw new Error(`nobody wanted to ${refused}`);
    return endState(simulation);
  } finally {
    simulation.stop();
  }
}

function textOf({ verb, kind }: KubeWrite): string {
  return `${verb} ${kind}`;
}

async function writesOf({ prepare, run }: Situation): Promise<readonly string[]> {
  const simulation = await Simulation.start();
  const writes = new Set<string>();
  try {
    await prepare(simulation);
    simulation.kube.refuse = (write) => {
      if (WRITTEN.includes(write.kind)) writes.add(textOf(write));
      return undefined;
    };
    await run(simulation);
    return [...writes];
  } finally {
    simulation.stop();
  }
}

test.each(SITUATIONS_OF_CLUSTERS)(
  "$name: whatever write is refused for a while, the status says so and the end is the same",
  async (each) => {
    const { end } = await course(each);
    const others: string[] = [];
    for (const write of await writesOf(each)) {
      const differs = await refusedFor(each, write).then(
        (refused) => differences(end, refused),
        (error: unknown) => [String(error)],
      );
      if (differs.length > 0) others.push(write, ...differs);
    }
    expect(others).toEqual([]);
  },
);
