import { expect, test } from "vitest";
import { findCondition } from "#/operator/types/condition.ts";
import type { EtcdCluster } from "#/operator/types/cluster/etcd-cluster.ts";
import { BAD_IMAGE } from "./simulated-environment.ts";
import { Simulation } from "./simulation.ts";
import { SCENARIOS } from "./scenarios.ts";

const EVENTS = "events.k8s.io/v1/events";

interface RecordedEvent {
  readonly type: string;
  readonly reason: string;
  readonly note: string;
}

/** Runs a scenario, and returns the events, log lines and Progressing messages that it produced. */
async function collectOutput(name: string, onEvent: (event: RecordedEvent, simulation: Simulation) => void = () => {}) {
  const simulation = await Simulation.start();
  try {
    const scenario = SCENARIOS.find((candidate) => candidate.name === name);
    if (!scenario) throw new Error(`there is no scenario "${name}"`);
    await scenario.prepare(simulation);
    const events: RecordedEvent[] = [];
    simulation.kube.store.onChange(({ resource, type, object }) => {
      if (resource !== EVENTS || type !== "ADDED") return;
      const event = object as unknown as RecordedEvent;
      events.push(event);
      onEvent(event, simulation);
    });
    const messages = new Set<string>();
    simulation.kube.store.onChange(({ object }) => {
      if (object.kind !== "EtcdCluster") return;
      const { status } = object as unknown as EtcdCluster;
      messages.add(findCondition(status?.conditions, "Progressing")?.message ?? "");
    });
    simulation.log.length = 0;
    await scenario.run(simulation);
    return { events, log: [...simulation.log], messages: [...messages] };
  } finally {
    simulation.stop();
  }
}

test.each(SCENARIOS.map(({ name }) => name).filter((name) => !name.includes("deleted")))(
  "%s: raises no unexpected warning and logs no warning or error",
  async (name) => {
    const { events, log } = await collectOutput(name);
    const isOutage = ["disk is lost", "disks are lost", "is damaged", "restore in place fails", "full"].some((word) =>
      name.includes(word),
    );
    const warnings = events.filter(({ type }) => type === "Warning").map(({ reason, note }) => `${reason}: ${note}`);
    expect(isOutage ? warnings.filter((warning) => warning.includes("StepFailed")) : warnings).toEqual([]);
    expect(log.filter((line) => /warn|error/i.test(line))).toEqual([]);
  },
);

test("emits LearnerAdded once per learner, after the learner has been added", async () => {
  const learners: number[] = [];
  const { events } = await collectOutput("a cluster scales from three to five members", ({ reason }, { members }) => {
    if (reason === "LearnerAdded") learners.push([...members.rafts.values()][0]?.members.length ?? 0);
  });
  expect(learners).toEqual([4, 5]);
  const notes = events.filter(({ reason }) => reason === "LearnerAdded").map(({ note }) => note);
  expect(notes.toSorted()).toEqual(["adding x-3 as a learner", "adding x-4 as a learner"]);
  const scalingReasons = events
    .map(({ reason }) => reason)
    .filter((reason) => /Learner|Join|Member|Scaling/.test(reason));
  expect(scalingReasons).toEqual([
    "ScalingUp",
    "LearnerAdded",
    "JoinGranted",
    "MemberAdded",
    "LearnerAdded",
    "JoinGranted",
    "MemberAdded",
  ]);
});

test("a membership change that the members do not accept yet is logged only once, and the condition gives the reason", async () => {
  const { log, messages } = await collectOutput("a cluster scales from three to five members");
  const refused = log.filter((line) => line.includes("does not accept the change yet"));
  expect(refused.length).toBeGreaterThan(0);
  expect(new Set(refused.map((line) => line.replace(/^\S+ /, ""))).size).toBe(refused.length);
  expect(messages.some((message) => message.includes("unhealthy cluster"))).toBe(true);
  expect(log.length).toBeLessThan(20);
});

test("a stalled rollout reports the kubelet's error, and resumes when the image is reverted", async () => {
  const simulation = await Simulation.start();
  try {
    await SCENARIOS.find(({ name }) => name === "a flag changes")?.prepare(simulation);
    const progressing = () => findCondition(simulation.cluster().status?.conditions, "Progressing");
    simulation.objects.patch("clusters", "x", { spec: { image: { repository: `localhost/${BAD_IMAGE}` } } });
    await simulation.runUntil("the rollout is stalled", () => progressing()?.reason === "RolloutStalled");
    const pullError = `ImagePullBackOff: Back-off pulling image "localhost/${BAD_IMAGE}:dev"`;
    expect(progressing()).toMatchObject({ status: "False", message: expect.stringContaining(pullError) as string });
    const degraded = findCondition(simulation.cluster().status?.conditions, "Degraded");
    expect(degraded).toMatchObject({ status: "True", message: expect.stringContaining(pullError) as string });
    simulation.objects.patch("clusters", "x", { spec: { image: { repository: null } } });
    await simulation.runUntil("the rollout is over", () => progressing()?.reason === "AsWanted");
  } finally {
    simulation.stop();
  }
});
