import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { roomInTurn } from "../../../server/rpc/room-in-turn.ts";

let nowMs = 0;
beforeEach(() => void vi.spyOn(performance, "now").mockImplementation(() => nowMs));
afterEach(() => void vi.restoreAllMocks());

function work(ms: number): void {
  nowMs += ms;
}

test("dear requests that come at once have a turn each", async () => {
  let turn = 0;
  const turns: number[] = [];
  const count = (): void => {
    turn++;
    if (turns.length < 60) setImmediate(count);
  };
  setImmediate(count);
  const request = async (): Promise<void> => {
    await roomInTurn();
    turns.push(turn);
    work(2);
  };
  await Promise.all(Array.from({ length: 60 }, request));
  expect(new Set(turns).size).toBe(60);
});

test("cheap ones share a turn, and all have theirs in order", async () => {
  const order: number[] = [];
  let turns = 0;
  const count = (): void => {
    turns++;
    if (order.length < 160) setImmediate(count);
  };
  setImmediate(count);
  await Promise.all(Array.from({ length: 160 }, (_, at) => roomInTurn().then(() => order.push(at))));
  expect(order).toEqual(Array.from({ length: 160 }, (_, at) => at));
  expect(turns).toBeLessThanOrEqual(11);
});
