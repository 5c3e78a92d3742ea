import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { Narrator } from "#/tools/demo/narrator.ts";

const ERASE = "\u001B[0K";

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

/** Returns what the narrator writes during a wait that fails after `waitMs`, and in the minute after it. */
async function outputOfWait(isTTY: boolean, waitMs: number): Promise<string> {
  let output = "";
  const narrator = new Narrator({ isTTY, write: (text) => (output += text) });
  const work = Promise.withResolvers();
  const waiting = narrator.whileWaiting("building", work.promise);
  await vi.advanceTimersByTimeAsync(waitMs);
  work.reject(new Error("the build failed"));
  await expect(waiting).rejects.toThrow("the build failed");
  await vi.advanceTimersByTimeAsync(60_000);
  return output;
}

test("a log gets a progress line every 30 seconds, and none for a short wait", async () => {
  expect(await outputOfWait(false, 65_000)).toBe("… 30 s: building\n… 60 s: building\n");
  expect(await outputOfWait(false, 29_000)).toBe("");
});

test("a terminal gets a counter on one line, which is erased when the wait ends", async () => {
  expect(await outputOfWait(true, 2500)).toBe(`${ERASE}… 1 s\r${ERASE}… 2 s\r${ERASE}`);
});
