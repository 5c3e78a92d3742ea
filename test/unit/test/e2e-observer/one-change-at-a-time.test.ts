import { describe, expect, test } from "vitest";
import type { ListedMember } from "#/test/e2e/observer/observation.ts";
import type { TimedMemberList } from "#/test/e2e/observer/member-list-poller.ts";
import { oneChangeAtATime } from "#/test/e2e/observer/one-change-at-a-time.ts";
import { member } from "./observations.ts";

const threeVoters = [member("a", 0), member("b", 1), member("c", 2)];
const listAt = (atMs: number, members: readonly ListedMember[] = threeVoters): TimedMemberList => ({ atMs, members });

describe("I2: at most one membership change is in progress", () => {
  test("accepts one learner at a time, including a replacement that shares a peer URL", () => {
    const lists = [
      listAt(0),
      listAt(100, [...threeVoters, member("d", 3, true)]),
      listAt(200, [...threeVoters, member("d", 3)]),
      listAt(400, [...threeVoters, member("d", 3), member("e", 1, true)]),
      listAt(500, [member("a", 0), member("c", 2), member("d", 3), member("e", 1)]),
    ];
    expect(oneChangeAtATime(lists)).toEqual([]);
  });

  test("reports two learners at the same time", () => {
    const lists = [listAt(0), listAt(300, [...threeVoters, member("d", 3, true), member("e", 4, true)])];
    expect(oneChangeAtATime(lists)).toEqual(["0.3 s: d and e learn at the same time"]);
  });

  test("reports a voter that was never a learner, only once", () => {
    const fourVoters = [...threeVoters, member("d", 3)];
    expect(oneChangeAtATime([listAt(0), listAt(200, fourVoters), listAt(300, fourVoters)])).toEqual([
      "0.2 s: d (http://x-3.x-peers.e2e.svc:2380) votes and was never seen as a learner",
    ]);
  });

  test("accepts a new voter if the lists are too far apart to show its learner phase", () => {
    expect(oneChangeAtATime([listAt(0), listAt(300, [...threeVoters, member("d", 3)])])).toEqual([]);
  });
});
