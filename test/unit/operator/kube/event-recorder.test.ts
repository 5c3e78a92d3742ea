import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { EventRecorder, type EventNotice } from "#/operator/kube/event-recorder.ts";
import { KubeHarness } from "#/test/support/fake-kube/kube-harness.ts";

let harness: KubeHarness;
let dropped: string[];
let recorder: EventRecorder;

beforeEach(async () => {
  harness = await KubeHarness.start();
  const droppedInThisTest: string[] = [];
  dropped = droppedInThisTest;
  recorder = new EventRecorder({
    client: harness.client(),
    clock: harness.clock,
    instance: "kvorum-operator-0",
    onDropped: ({ note }, reason) => droppedInThisTest.push(`${note}: ${reason}`),
  });
});
afterEach(() => harness.stop());

const regarding = {
  apiVersion: "kvorum.io/v1alpha1",
  kind: "EtcdCluster",
  metadata: { name: "db", namespace: "a", uid: "u-1", resourceVersion: "7" },
};
const notice = (note: string, overrides: Partial<EventNotice> = {}): EventNotice => ({
  regarding,
  type: "Normal",
  reason: "LearnerAdded",
  action: "AddLearner",
  note,
  ...overrides,
});
const events = () =>
  harness.kube.store.list({ resource: "events.k8s.io/v1/events", namespace: "a" }) as unknown as readonly {
    note: string;
    series?: { count: number };
  }[];
const eventCounts = () => events().map(({ note, series }) => `${note} ${series?.count ?? 1}`);
const flush = () => harness.advanceUntilSettled(recorder.flush());

describe("an event", () => {
  test("an event has all the fields that the API server requires", async () => {
    recorder.emit(notice("db-1 is a learner"));
    await flush();
    const [event] = events();
    expect(event).toMatchObject({
      metadata: { namespace: "a", name: expect.stringMatching(/^db\.[0-9a-f]+-0$/) as unknown },
      eventTime: expect.stringMatching(/^\d{4}-.*\.\d{6}Z$/) as unknown,
      reportingController: "kvorum.io/operator",
      reportingInstance: "kvorum-operator-0",
      regarding: { kind: "EtcdCluster", name: "db", namespace: "a", uid: "u-1", apiVersion: "kvorum.io/v1alpha1" },
      type: "Normal",
      reason: "LearnerAdded",
      action: "AddLearner",
      note: "db-1 is a learner",
    });
    expect(event?.series).toBeUndefined();
  });

  test("a long note is truncated, and an event for a cluster-scoped object uses the default namespace", async () => {
    recorder.emit(notice("x".repeat(5000)));
    const { namespace: _namespace, ...metadata } = regarding.metadata;
    recorder.emit(notice("clusterwide", { regarding: { ...regarding, metadata } }));
    await flush();
    expect(events()[0]?.note.length).toBe(1024);
    expect(harness.kube.writes.map(({ namespace }) => namespace)).toEqual(["a", "default"]);
  });
});

const eventName = () => (events()[0] as unknown as { metadata: { name: string } }).metadata.name;

describe("events that repeat", () => {
  test("repeated events form one series, which is written on the second occurrence and then once a minute", async () => {
    for (let index = 0; index < 10; index++) recorder.emit(notice("again"));
    await harness.waitForResponses();
    expect(eventCounts()).toEqual(["again 2"]);
    harness.clock.advance(60_000);
    await harness.waitForResponses();
    expect(eventCounts()).toEqual(["again 10"]);
    harness.clock.advance(300_000);
    await harness.waitForResponses();
    expect(harness.kube.writes.length).toBe(3);
  });

  test("a series is written with its final count when the operator stops", async () => {
    for (let index = 0; index < 5; index++) recorder.emit(notice("again"));
    await flush();
    expect(eventCounts()).toEqual(["again 5"]);
  });

  test("a repeated event starts a new series after six minutes without an occurrence", async () => {
    recorder.emit(notice("again"));
    await harness.waitForResponses();
    harness.clock.advance(6 * 60_000);
    recorder.emit(notice("again"));
    await flush();
    expect(eventCounts()).toEqual(["again 1", "again 1"]);
  });

  test("a repeated event starts a new series if the API server has deleted the previous one", async () => {
    recorder.emit(notice("again"));
    await flush();
    harness.kube.store.delete({ ...harness.kube.writes[0]!, apiVersion: "", name: eventName() }, {});
    recorder.emit(notice("again"));
    await harness.waitForResponses();
    recorder.emit(notice("again"));
    await flush();
    expect(eventCounts()).toEqual(["again 1"]);
  });

  test("events with a different note, type or object do not count as repeats", async () => {
    recorder.emit(notice("one"));
    recorder.emit(notice("two"));
    recorder.emit(notice("one", { type: "Warning" }));
    recorder.emit(notice("one", { regarding: { ...regarding, metadata: { ...regarding.metadata, uid: "u-2" } } }));
    await flush();
    expect(events().length).toBe(4);
  });
});

describe("excess events", () => {
  test("events for one object are dropped beyond a burst of 60, and then limited to one every ten seconds", async () => {
    for (let index = 0; index < 100; index++) {
      recorder.emit(notice(`n${index}`));
      await harness.waitForResponses();
    }
    expect(dropped.length).toBe(40);
    expect(dropped[0]).toBe("n60: too many events for one object");
    harness.clock.advance(10_000);
    recorder.emit(notice("later"));
    await flush();
    expect(events().length).toBe(61);
  });

  test("events are dropped once 200 are queued for a slow server", async () => {
    harness.kube.fail(() => ({ kind: "hang" }));
    for (let index = 0; index < 300; index++) {
      recorder.emit(
        notice(`n${index}`, { regarding: { ...regarding, metadata: { ...regarding.metadata, uid: String(index) } } }),
      );
    }
    expect(dropped.length).toBe(100);
    expect(dropped[0]).toBe("n200: the event queue is full");
  });
});

test.each([403, 404, 422])(
  "an event that the server refuses with %i is dropped, and the next one is written",
  async (code) => {
    harness.kube.fail(() => ({ kind: "status", code }), 1);
    recorder.emit(notice("refused"));
    recorder.emit(notice("fine"));
    await flush();
    expect(dropped).toEqual(["refused: create events a: as the test wants it"]);
    expect(eventCounts()).toEqual(["fine 1"]);
  },
);
