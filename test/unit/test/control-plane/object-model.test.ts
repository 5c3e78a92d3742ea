import { describe, expect, test } from "vitest";
import { ObjectModel, type StateOrAbsent } from "#/test/external/server/api/control-plane/object-model.ts";

const stateAt = (content: string, resourceVersion: number): StateOrAbsent => ({
  content,
  resourceVersion: String(resourceVersion),
});

/** Returns a model that has recorded one acknowledged write. */
function modelWithOneWrite(): ObjectModel {
  const model = new ObjectModel();
  model.recordAcknowledged("o", stateAt("one", 1));
  return model;
}

describe("the model of one writer's objects", () => {
  test("accepts a read that returns the acknowledged state", () => {
    expect(modelWithOneWrite().recordRead("o", stateAt("one", 1))).toBeUndefined();
  });

  test.each<readonly [string, StateOrAbsent, string]>([
    ["deleted without a recorded write", "absent", 'o: found nothing, possible was "one" at 1'],
    ["changed without a recorded write", stateAt("two", 2), 'o: found "two" at 2, possible was "one" at 1'],
    ["written again with the same content", stateAt("one", 2), 'o: found "one" at 2, possible was "one" at 1'],
  ])("an object that was %s is reported", (_label, readState, expectedProblem) => {
    expect(modelWithOneWrite().recordRead("o", readState)).toBe(expectedProblem);
  });

  test("an object that comes back after its deletion is reported", () => {
    const model = modelWithOneWrite();
    model.recordAcknowledged("o", "absent");
    expect(model.recordRead("o", stateAt("one", 1))).toBe('o: found "one" at 1, possible was nothing');
  });

  test("an object that exists but was never written is reported", () => {
    expect(new ObjectModel().recordRead("other", stateAt("x", 1))).toBe('other: found "x" at 1, possible was nothing');
  });

  test("after an unanswered write, accepts only the old or the new state", () => {
    const model = modelWithOneWrite();
    model.recordUnanswered("o", { content: "two" });
    expect(model.isCertain("o")).toBe(false);
    expect(model.recordRead("o", stateAt("three", 3))).toBe(
      'o: found "three" at 3, possible were "one" at 1 or "two" at an unknown version',
    );
    expect(model.recordRead("o", stateAt("one", 1))).toBeUndefined();
    expect(model.recordRead("o", stateAt("two", 2))).toBeUndefined();
  });

  test("rejects the old state once a read has shown that an unanswered write took effect", () => {
    const model = modelWithOneWrite();
    model.recordUnanswered("o", "absent");
    expect(model.recordRead("o", "absent")).toBeUndefined();
    expect(model.isCertain("o")).toBe(true);
    expect(model.recordRead("o", stateAt("one", 1))).toBe('o: found "one" at 1, possible was nothing');
  });

  test("keeps an unanswered write possible after a read returns the old state", () => {
    const model = modelWithOneWrite();
    model.recordUnanswered("o", "absent");
    expect(model.recordRead("o", stateAt("one", 1))).toBeUndefined();
    expect(model.isCertain("o")).toBe(false);
  });

  test("forbids the deletion of an object only after an unanswered creation", () => {
    const model = modelWithOneWrite();
    for (const key of ["o", "new"]) {
      model.recordUnanswered(key, { content: "two" });
      model.recordAcknowledged(key, stateAt("three", 3));
    }
    expect([model.mayDelete("o"), model.mayDelete("new")]).toEqual([true, false]);
  });

  test("rules out an unanswered write once a later write is acknowledged", () => {
    const model = modelWithOneWrite();
    model.recordUnanswered("o", { content: "two" });
    model.recordAcknowledged("o", stateAt("three", 3));
    expect(model.recordRead("o", stateAt("two", 2))).toBe('o: found "two" at 2, possible was "three" at 3');
  });
});
