import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { KubeError } from "#/operator/kube/kube-error.ts";
import { findCondition } from "#/operator/types/condition.ts";
import type { KubeWrite } from "#/test/support/fake-kube/memory-client.ts";
import { runScenario } from "./run-scenario.ts";
import { differences, endState } from "./end-state.ts";
import { Simulation } from "./simulation.ts";
import { SCENARIOS, type Scenario } from "./scenarios.ts";

const REFUSAL_MESSAGE = "exceeded quota: team-quota";

function forbidden(): KubeError {
  return new KubeError({ kind: "Forbidden" }, REFUSAL_MESSAGE, { status: 403 });
}

function progressing(simulation: Simulation) {
  return findCondition(simulation.cluster().status?.conditions, "Progressing");
}

const findScenario = (name: string): Scenario => {
  const found = SCENARIOS.find((candidate) => candidate.name === name);
  if (!found) throw new Error(`there is no scenario "${name}"`);
  return found;
};

describe("a rejected volume expansion in the same edit as a scale-up by two members", () => {
  let simulation: Simulation;
  let events: string[];

  beforeEach(async () => {
    simulation = await Simulation.start();
    events = [];
    simulation.kube.store.onChange(({ resource, type, object }) => {
      if (resource === "events.k8s.io/v1/events" && type === "ADDED") events.push(String(object["reason"]));
    });
    await findScenario("a cluster scales from three to five members").prepare(simulation);
    simulation.kube.refuse = ({ verb, kind }) =>
      verb === "patch" && kind === "PersistentVolumeClaim" && simulation.cluster().spec.storage.size === "2Gi"
        ? forbidden()
        : undefined;
    simulation.objects.patch("clusters", "x", { spec: { replicas: 5, storage: { size: "2Gi" } } });
  });
  afterEach(() => simulation.stop());

  const hasFiveMembers = (): boolean => {
    const { voters, readyReplicas, operation } = simulation.cluster().status ?? {};
    return voters === 5 && readyReplicas === 5 && operation === undefined;
  };

  test("the rejected expansion is reported, and does not block the scale-up", async () => {
    await simulation.runUntil(
      "the status reports the refusal",
      () => progressing(simulation)?.reason === "ObjectRefused",
    );
    await simulation.runUntil("there are five members", hasFiveMembers);
    expect(progressing(simulation)).toMatchObject({
      status: "False",
      reason: "ObjectRefused",
      message: expect.stringContaining(REFUSAL_MESSAGE) as string,
    });
    expect(events.filter((reason) => reason === "ObjectRefused").length).toBeGreaterThan(0);
    expect(events).not.toContain("StepFailed");
  });

  test("the rejected expansion does not block the replacement of a lost disk", async () => {
    await simulation.runUntil("there are five members", hasFiveMembers);
    simulation.objects.delete("claims", "data-x-1");
    simulation.objects.delete("pods", "x-1");
    const [raft] = simulation.members.rafts.values();
    await simulation.runUntil("the member is replaced", () => raft?.membersCreated === 6 && hasFiveMembers());
  });

  test("the rejected expansion can be reverted", async () => {
    await simulation.runUntil("there are five members", hasFiveMembers);
    simulation.objects.patch("clusters", "x", { spec: { storage: { size: "1Gi" } } });
    await simulation.runUntil("the cluster matches its spec", () => progressing(simulation)?.reason === "AsWanted");
  });

  test("the expansion restarts no pod, either while it is rejected or once it is accepted", async () => {
    await simulation.runUntil("there are five members", hasFiveMembers);
    simulation.kube.refuse = () => undefined;
    await simulation.runUntil("the cluster matches its spec", () => progressing(simulation)?.reason === "AsWanted");
    expect(simulation.environment.podsCreated).toBe(5);
  });
});

/**
 * The kinds whose writes the test rejects. The operator writes them for a cluster, in addition to the EtcdCluster
 * itself.
 */
const WRITTEN_KINDS = [
  "ServiceAccount",
  "Service",
  "NetworkPolicy",
  "PodDisruptionBudget",
  "StatefulSet",
  "Pod",
  "PersistentVolumeClaim",
];
const CLUSTER_SCENARIOS = SCENARIOS.filter(({ name }) => !/backup|schedule|user/.test(name));

/**
 * How long a write stays rejected. This is longer than the minute for which the simulation tolerates an incorrect
 * status.
 */
const REFUSED_MS = 90_000;

/**
 * Runs a scenario in which one kind of write is rejected for `REFUSED_MS` from its first attempt. Returns the final
 * state.
 */
async function runWithRefusedWrite({ prepare, run }: Scenario, refusedWrite: string): Promise<readonly string[]> {
  const simulation = await Simulation.start();
  try {
    await prepare(simulation);
    let untilMs = 0;
    simulation.kube.refuse = (write) => {
      if (describeWrite(write) !== refusedWrite) return undefined;
      untilMs ||= simulation.clock.nowMs + REFUSED_MS;
      return simulation.clock.nowMs < untilMs ? forbidden() : undefined;
    };
    await run(simulation);
    if (untilMs === 0) throw new Error(`the operator never tried to ${refusedWrite}`);
    return endState(simulation);
  } finally {
    simulation.stop();
  }
}

function describeWrite({ verb, kind }: KubeWrite): string {
  return `${verb} ${kind}`;
}

async function collectWrites({ prepare, run }: Scenario): Promise<readonly string[]> {
  const simulation = await Simulation.start();
  const writes = new Set<string>();
  try {
    await prepare(simulation);
    simulation.kube.refuse = (write) => {
      if (WRITTEN_KINDS.includes(write.kind)) writes.add(describeWrite(write));
      return undefined;
    };
    await run(simulation);
    return [...writes];
  } finally {
    simulation.stop();
  }
}

test.each(CLUSTER_SCENARIOS)(
  "$name: reports any write that is temporarily rejected, and reaches the same final state",
  async (scenario) => {
    const { finalState } = await runScenario(scenario);
    const mismatches: string[] = [];
    for (const write of await collectWrites(scenario)) {
      const diff = await runWithRefusedWrite(scenario, write).then(
        (stateAfterRefusal) => differences(finalState, stateAfterRefusal),
        (error: unknown) => [String(error)],
      );
      if (diff.length > 0) mismatches.push(write, ...diff);
    }
    expect(mismatches).toEqual([]);
  },
);
