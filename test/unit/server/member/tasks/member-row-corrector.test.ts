import { expect, test } from "vitest";
import { parseMemberContext } from "#/server/state/cluster/member-json.ts";
import { EMPTY_CONF_STATE } from "#/server/member/data-dir/bootstrap/first-start.ts";
import { MemberRowCorrector } from "#/server/member/tasks/snapshots/member-row-corrector.ts";

const row = (bucket: string, id: number, isLearner = false) => ({
  bucket,
  key: Buffer.from(id.toString(16)),
  value: Buffer.from(JSON.stringify({ id, peerURLs: [], isLearner })),
});

test("a snapshot's voter is no learner, and its member is not removed", () => {
  const corrector = new MemberRowCorrector({ ...EMPTY_CONF_STATE, voters: [1n, 4n], learners: [2n, 3n] });
  const rows = [row("members", 1, true), row("members", 2, true), row("members", 3)];
  const members = rows.map((each) => parseMemberContext(Buffer.from(corrector.correct(each).value).toString()).member);
  // The database may be ahead of the snapshot's configuration: it has promoted member 3, and removed member 4.
  expect(members.map(({ isLearner }) => isLearner)).toEqual([false, true, false]);
  expect([1, 4].map((id) => corrector.isStale(row("members_removed", id)))).toEqual([true, false]);
});
