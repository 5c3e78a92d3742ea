import { setImmediate as nextIteration } from "node:timers/promises";
import { expect, test } from "vitest";
import { interleave } from "#/test/bench/shared/interleave.ts";

function task(log, name, slices) {
  return async (yieldSlice) => {
    for (let slice = 0; slice < slices; slice++) {
      if (slice > 0) await yieldSlice();
      log.push(`(${name}`);
      await nextIteration();
      log.push(")");
    }
    return name;
  };
}

test("tasks alternate without overlap, and the longest finishes alone", async () => {
  const log = [];
  expect(await interleave([task(log, "a", 4), task(log, "b", 1), task(log, "c", 2)])).toEqual(["a", "b", "c"]);
  expect(log.join("")).toBe("(a)(b)(c)(a)(c)(a)(a)");
});

test("no task starts or continues after one has failed", async () => {
  const log = [];
  const tasks = [task(log, "a", 2), () => Promise.reject(new Error("exited")), task(log, "c", 1)];
  await expect(interleave(tasks)).rejects.toThrow("exited");
  await nextIteration();
  expect(log.join("")).toBe("(a)");
});
