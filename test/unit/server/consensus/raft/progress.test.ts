import { expect, test } from "vitest";
import { Inflights } from "#/server/consensus/raft/inflights.ts";
import { Progress } from "#/server/consensus/raft/progress.ts";

function progressAt(match, next, isRecentlyActive = true) {
  return new Progress({ match, next, isLearner: false, isRecentlyActive, inflights: new Inflights(2, Infinity) });
}

test.each([true, false])("a membership change keeps what the leader knows of a follower: active %s", (isActive) => {
  const progress = progressAt(3, 9, isActive);
  progress.becomeSnapshot(7);
  progress.sentCommit(8);
  Object.assign(progress, { isFlowPaused: true, announced: 5 });
  const copy = progress.clone();
  expect([copy, copy.isRecentlyActive]).toEqual([progress, isActive]);
  expect(copy.canBumpCommit(9)).toBe(progress.canBumpCommit(9));
});

test.each([
  ["its probe", 8, 5, true, 6],
  ["its probe, with a hint beyond that", 8, 20, true, 8],
  ["its probe, with a hint below the match index", 8, 0, true, 4],
  ["an earlier probe", 7, 5, false, 9],
])("a leader probes an earlier entry only if the follower rejects %s", (_, rejected, hint, isNews, next) => {
  const progress = progressAt(3, 9);
  progress.sentEntries(1, 1);
  expect([progress.maybeDecreaseTo(rejected, hint), progress.next]).toEqual([isNews, next]);
  expect(progress.isPaused).toBe(!isNews);
});
