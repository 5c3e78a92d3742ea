import { describe, expect, test } from "vitest";
import type { KubeEvent, KubeObject } from "#/test/external/server/api/control-plane/kube-api.ts";
import { differences, listToView, WatchedState } from "#/test/external/server/api/control-plane/watched-state.ts";

function object(name: string, resourceVersion: number): KubeObject {
  return { metadata: { namespace: "n", name, uid: name, resourceVersion: String(resourceVersion) } };
}

function list(resourceVersion: number, ...items: readonly KubeObject[]) {
  return { metadata: { resourceVersion: String(resourceVersion) }, items };
}

type Event = readonly [type: KubeEvent["type"], name: string, resourceVersion: number];

/** Returns the state after a list at version 5, which contains `a` at version 3, followed by these events. */
function stateAfter(...events: readonly Event[]): WatchedState {
  const state = new WatchedState();
  state.list(list(5, object("a", 3)));
  for (const [type, name, resourceVersion] of events) state.event({ type, object: object(name, resourceVersion) });
  return state;
}

describe("a watcher's state", () => {
  const history: readonly Event[] = [
    ["ADDED", "b", 6],
    ["MODIFIED", "a", 8],
    ["BOOKMARK", "", 9],
    ["DELETED", "b", 10],
    ["ADDED", "c", 12],
  ];

  test("equals a list taken after the same events", () => {
    const state = stateAfter(...history);
    expect(state.violations).toEqual([]);
    expect(differences(listToView(list(12, object("a", 8), object("c", 12))), state.view, ["list", "watcher"])).toEqual(
      [],
    );
    expect([state.events, state.resourceVersion]).toEqual([4, "12"]);
  });

  test.each(history.map((event, position) => [event, position] as const).filter(([[type]]) => type !== "BOOKMARK"))(
    "shows a violation or a difference if this event is dropped: %j",
    (_event, position) => {
      const state = stateAfter(...history.filter((_, index) => index !== position));
      const quorum = listToView(list(12, object("a", 8), object("c", 12)));
      const problems = [...state.violations, ...differences(quorum, state.view, ["the list", "the watcher"])];
      expect(problems).not.toEqual([]);
    },
  );

  test.each<readonly [readonly Event[], string]>([
    [[["MODIFIED", "a", 5]], "after 5 (BOOKMARK) came MODIFIED of 5"],
    [[["MODIFIED", "a", 4]], "after 5 (BOOKMARK) came MODIFIED of 4"],
    [[["BOOKMARK", "", 4]], "after 5 (BOOKMARK) came BOOKMARK of 4"],
    [
      [
        ["ADDED", "b", 7],
        ["DELETED", "b", 7],
      ],
      "after 7 (ADDED) came DELETED of 7",
    ],
    [[["ADDED", "a", 6]], "ADDED of n/a at 6, which was there"],
    [[["MODIFIED", "b", 6]], "MODIFIED of n/b at 6, which was not there"],
    [[["DELETED", "b", 6]], "DELETED of n/b at 6, which was not there"],
  ])("records a violation for %j", (events, violation) => {
    expect(stateAfter(...events).violations).toEqual([violation]);
  });

  test("allows several deletions at one version, as when a lease expires", () => {
    const events: readonly Event[] = [
      ["ADDED", "b", 6],
      ["DELETED", "a", 7],
      ["DELETED", "b", 7],
    ];
    expect(stateAfter(...events).violations).toEqual([]);
  });

  test("receives the rest of a lease's deletions after a watch has ended between them", () => {
    const state = stateAfter(["ADDED", "b", 6], ["DELETED", "a", 7]);
    expect(state.resume()).toBe("6");
    for (const name of ["a", "b"]) state.event({ type: "DELETED", object: object(name, 7) });
    expect([state.view.size, state.violations]).toEqual([0, []]);
    state.event({ type: "DELETED", object: object("a", 7) });
    expect(state.violations).toEqual(["DELETED of n/a at 7, which was not there"]);
  });

  test("excuses a repeated deletion only at the version at which the watch resumed", () => {
    const state = stateAfter(["DELETED", "a", 6], ["BOOKMARK", "", 6]);
    state.resume();
    state.event({ type: "ADDED", object: object("a", 7) });
    state.event({ type: "DELETED", object: object("a", 8) });
    state.event({ type: "DELETED", object: object("a", 8) });
    expect(state.violations).toEqual(["DELETED of n/a at 8, which was not there"]);
  });

  test("resumes at the version of a change that is no deletion", () => {
    expect(stateAfter(["DELETED", "a", 6], ["ADDED", "a", 7]).resume()).toBe("7");
  });

  test("records a violation for a list that is older than the last event", () => {
    const state = stateAfter(["MODIFIED", "a", 9]);
    state.list(list(8, object("a", 8)));
    expect(state.violations).toEqual(["after 9 came a list of 8"]);
  });

  test("is unchanged by an ERROR event", () => {
    const state = stateAfter();
    state.event({ type: "ERROR", object: { ...object("", 0), code: 410, message: "too old" } });
    expect([state.resourceVersion, state.violations]).toEqual(["5", []]);
  });
});

test("reports the keys that one view lacks or has at a different version", () => {
  const left = new Map([
    ["a", "1"],
    ["b", "2"],
    ["d", "4"],
  ]);
  const right = new Map([
    ["a", "1"],
    ["b", "3"],
    ["c", "4"],
  ]);
  expect(differences(left, right, ["m0", "m1"])).toEqual([
    "b: m0 has 2, m1 3",
    "c: m0 has nothing, m1 4",
    "d: m0 has 4, m1 nothing",
  ]);
});
