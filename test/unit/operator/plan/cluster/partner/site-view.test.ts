import { describe, expect, test } from "vitest";
import { siteView } from "#/operator/plan/cluster/partner/site-view.ts";
import { peerUrl } from "#/operator/types/names.ts";
import { etcdCluster } from "#/test/support/operator/operator-objects.ts";
import { learnerAt, pod, running, unreachable, voter } from "#/test/unit/operator/plan/observed.ts";
import { SITE } from "./sites.ts";

const PARTNER = { name: "y", namespace: "far" };
const REMOTE_VOTER = { id: "y0", name: "y-0", isLearner: false, peerUrls: [peerUrl(PARTNER, 0)] };
const REMOTE_LEARNER = { ...REMOTE_VOTER, isLearner: true };
const UNMANAGED = { id: "e", name: "etcd-0", isLearner: false, peerUrls: ["http://etcd-0:2380"] };
const follower = (ordinal) => ({ ...voter(ordinal), isLearner: true });
const reporting = (ordinal, role, member = {}) =>
  pod(ordinal, { process: running(ordinal, { site: { ...SITE, role }, ...member }) });
const viewOf = (pods, listed, status?) =>
  siteView({ ...etcdCluster({ partner: PARTNER }), status }, PARTNER, pods, listed);

test.each([
  [
    "the member with the newest log",
    [reporting(0, "Primary"), reporting(1, "Standby", { raftIndex: 11 })],
    { partner: { role: "Primary" } },
    "Standby",
  ],
  ["the status", [unreachable(0)], { partner: { role: "Switching" } }, "Switching"],
  ["having no data", [], undefined, "Standby"],
  ["having data", [], { clusterID: "c1" }, "Primary"],
])("without a member list, a site's role follows from %s", (_, pods, status, role) => {
  expect(viewOf(pods, undefined, status)).toEqual({ role });
});

test("a site with all voters is the primary, and sees every member but the partner's", () => {
  const members = [voter(0), learnerAt(1), UNMANAGED];
  expect(viewOf([pod(0)], [...members, REMOTE_LEARNER])).toEqual({ role: "Primary", members });
});

test("a site beside the partner's voters is a standby, whose own members count as voters", () => {
  expect(viewOf([reporting(0, "Standby")], [REMOTE_VOTER, UNMANAGED, follower(0)])).toEqual({
    role: "Standby",
    members: [voter(0)],
  });
});

test("a site is switching while both have voters", () => {
  expect(viewOf([], [REMOTE_VOTER, voter(0), follower(1)]).role).toBe("Switching");
});

test.each([
  ["a primary's learner that runs as a standby's", REMOTE_LEARNER, follower(1), reporting(1, "Standby"), "m1"],
  ["a primary's ordinary learner", REMOTE_LEARNER, follower(1), reporting(1, "Primary"), undefined],
  ["a voter that has not noticed the switchover", REMOTE_LEARNER, voter(1), reporting(1, "Standby"), undefined],
  [
    "a standby's member that runs as an ordinary learner",
    REMOTE_VOTER,
    follower(1),
    reporting(1, "Primary", { isLearner: true }),
    "m1",
  ],
])("only a member that was added for the other role is misplaced: %s", (_, remote, member, own, id) => {
  expect(viewOf([pod(0), own], [remote, member]).misplaced?.id).toBe(id);
});

describe("a standby's member is still joining", () => {
  const granted = { memberID: "m0", podUid: "p0" };
  test.each([
    ["before it has a name", learnerAt(0), false, undefined, true],
    ["after its permit, until it is healthy", follower(0), false, granted, true],
    ["not once it is healthy", learnerAt(0), true, granted, false],
    ["not if it has merely failed", follower(0), false, { memberID: "m0" }, false],
    ["not while another one joins", follower(0), false, { ...granted, memberID: "m1" }, false],
  ])("%s", (_, member, healthy, operation, isLearner) => {
    const { members } = viewOf([reporting(0, "Standby", { healthy })], [REMOTE_VOTER, member], { operation });
    expect(members).toEqual([{ ...member, isLearner }]);
  });
});
