import { describe, expect, test } from "vitest";
import { validatePermit } from "#/server/member/data-dir/permits/validate-permit.ts";
import {
  adoptableOwner,
  decideVolumeAction,
  type VolumeContents,
} from "#/server/member/data-dir/permits/volume-verdict.ts";
import {
  ADOPT_PERMIT,
  DATA_STATES,
  JOIN_PERMIT,
  MARKERS,
  NEW_PERMIT,
  NOW_MS,
  OWNERS,
  PERMITS,
  REJECTION_MESSAGES,
  TABLE,
  TARGET_POD,
  USED_PERMIT,
} from "../permit-table.ts";

/**
 * A row of `TABLE`: a volume state, the expected verdict, and the expected result for each permit. A permit is the
 * operator's signed, single-use permission for a pod to start a member on its volume.
 */
interface TableRow {
  readonly owner: string;
  readonly data: string;
  readonly restored: string;
  readonly becomes: string;
  readonly permits: Readonly<Record<string, string>>;
}

const [header = [], ...rows] = TABLE.trim()
  .split("\n")
  .map((line) => line.split(/\s+/));
const tableRows = rows.map(([owner = "", data = "", restored = "", becomes = "", ...codes]): TableRow => ({
  owner,
  data,
  restored,
  becomes,
  permits: Object.fromEntries(codes.map((code, i) => [header[i + 4], code])),
}));

const matches = (pattern: string, value: string): boolean => pattern === "*" || pattern.split("|").includes(value);

const volumes = Object.keys(OWNERS).flatMap((owner) =>
  DATA_STATES.flatMap((data) => Object.keys(MARKERS).map((restored) => ({ owner, data, restored }))),
);

function contentsOf({ owner, data, restored }: (typeof volumes)[number]): VolumeContents {
  return { owner: OWNERS[owner]!, data, restored: MARKERS[restored]! };
}

function findRow({ owner, data, restored }: (typeof volumes)[number]): TableRow {
  const row = tableRows.find(
    (candidate) =>
      matches(candidate.owner, owner) && matches(candidate.data, data) && matches(candidate.restored, restored),
  );
  if (!row) throw new Error(`no line of the table fits ${owner} ${data} ${restored}`);
  return row;
}

test("the table covers every volume state, and every row is used", () => {
  expect(volumes).toHaveLength(156);
  expect(new Set(volumes.map((volume) => findRow(volume))).size).toBe(tableRows.length);
});

describe.each(volumes)("a volume with owner file $owner, data $data, restored marker $restored", (volume) => {
  const contents = contentsOf(volume);
  const row = findRow(volume);

  test(`the verdict is ${row.becomes}`, () => {
    const verdict = decideVolumeAction(TARGET_POD, contents);
    expect(verdict.kind === "wait" ? verdict.volume : verdict.kind).toBe(row.becomes);
  });

  test.each(Object.entries(row.permits))("validating the %s permit gives the result %s", (name, code) => {
    const rejection = validatePermit(PERMITS[name]!, TARGET_POD, contents, NOW_MS);
    const expectedMessage = REJECTION_MESSAGES[code];
    if (expectedMessage === undefined) expect(rejection).toBeUndefined();
    else expect(rejection).toContain(expectedMessage);
  });
});

test.each(DATA_STATES)("the permit that started a member cannot be reused (data: %s)", (data) => {
  const contents = { owner: OWNERS["started"]!, data, restored: MARKERS["none"]! };
  expect(validatePermit(USED_PERMIT, TARGET_POD, contents, NOW_MS)).toContain("the permit has been used");
});

function waitMessage(owner: string): string {
  const verdict = decideVolumeAction(TARGET_POD, { owner: OWNERS[owner]!, data: "none", restored: MARKERS["none"]! });
  return verdict.kind === "wait" ? verdict.message : verdict.kind;
}

test("the wait message explains what the pod is waiting for, and names the owner of a foreign volume", () => {
  expect(waitMessage("none")).toBe("the volume is empty; waiting for a permit from the operator");
  expect(waitMessage("granted-before")).toContain(
    "was issued to pod p0, which never joined the cluster; this is pod p1",
  );
  expect(waitMessage("started")).toContain("member a of cluster c ran here and its WAL is lost");
  expect(waitMessage("other-cluster")).toContain("belongs to pod x-0 of cluster v, but this is pod x-0 of cluster u");
  expect(waitMessage("other-pod")).toContain("belongs to pod x-1 of cluster u, but this is pod x-0 of cluster u");
});

const EMPTY: VolumeContents = { owner: { kind: "absent" }, restored: { kind: "absent" }, data: "none" };
const otherMember = { name: "x-1", peerUrls: ["http://x-1.x-peers:2380"] };
const ownMember = { name: "x-0", peerUrls: [TARGET_POD.peerUrl] };

test.each([
  ["for another cluster", { ...NEW_PERMIT, clusterUid: "v" }, "the permit is for cluster v, but this pod belongs to u"],
  ["for another pod", { ...NEW_PERMIT, podName: "x-1" }, "the permit is for pod x-1, but this is pod x-0"],
  [
    "for an earlier pod",
    { ...NEW_PERMIT, podUid: "p0" },
    "the permit is for the pod with UID p0, but pod x-0 has UID p1",
  ],
  ["with another token", { ...NEW_PERMIT, token: "t" }, "the permit's token is t: it must be the cluster's UID u"],
  ["without this pod", { ...NEW_PERMIT, initialCluster: [otherMember] }, "must list x-0 once"],
  [
    "with this pod twice",
    { ...JOIN_PERMIT, initialCluster: [ownMember, ownMember, otherMember] },
    "must list x-0 once",
  ],
  [
    "with another URL",
    { ...NEW_PERMIT, initialCluster: [{ ...ownMember, peerUrls: ["http://x-0:1"] }] },
    `with the peer URL ${TARGET_POD.peerUrl}`,
  ],
  [
    "that bootstraps a cluster of two",
    { ...NEW_PERMIT, initialCluster: [ownMember, otherMember] },
    "is for one member",
  ],
  [
    "that lists no running members to join",
    { ...JOIN_PERMIT, initialCluster: [ownMember] },
    "must list the running members in initialCluster",
  ],
])("a permit %s is rejected on any volume", (_, permit, expectedMessage) => {
  expect(validatePermit(permit, TARGET_POD, EMPTY, NOW_MS)).toContain(expectedMessage);
});

test.each([
  [
    "of another EtcdCluster",
    { ...ADOPT_PERMIT, formerClusterUid: "w" },
    "belongs to cluster v, but the permit is for a volume of cluster w",
  ],
  [
    "of another member",
    { ...ADOPT_PERMIT, memberId: 0xbn },
    "belongs to member a of cluster c, but the permit is for member b",
  ],
  ["of another cluster", { ...ADOPT_PERMIT, etcdClusterId: 0xdn }, "but the permit is for member a of cluster d"],
])("a leftover volume is not adopted with a permit for the volume %s", (_, permit, expectedMessage) => {
  const contents = { owner: OWNERS["left-behind"]!, data: "whole", restored: MARKERS["none"]! } as const;
  expect(validatePermit(permit, TARGET_POD, contents, NOW_MS)).toContain(expectedMessage);
});

test.each([
  [-15 * 60, true],
  [0, true],
  [15 * 60, true],
  [-15 * 60 - 1, false],
  [15 * 60 + 1, false],
])("a permit that is %d s old is valid: %s", (ageSeconds, isValid) => {
  const rejection = validatePermit(NEW_PERMIT, TARGET_POD, EMPTY, NOW_MS + 1000 * ageSeconds);
  if (isValid) expect(rejection).toBeUndefined();
  else expect(rejection).toContain("the permit was issued at 2026-01-01T00:00:00Z, but the time here is");
});

test("a leftover volume is offered for adoption only to the pod with its former name", () => {
  const contents = { owner: OWNERS["left-behind"], data: "whole", restored: MARKERS["none"] };
  expect(adoptableOwner(TARGET_POD, contents)).toEqual(contents.owner.content);
  expect(adoptableOwner({ ...TARGET_POD, podName: "other-0" }, contents)).toBeUndefined();
});
