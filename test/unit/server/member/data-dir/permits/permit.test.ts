import { describe, expect, test } from "vitest";
import { isSamePermit, parsePermit, parseSignedPermit, permitJson } from "#/server/member/data-dir/permits/permit.ts";
import { isSameMember, permittedMember } from "#/server/member/data-dir/permits/permitted-member.ts";
import { ADOPT_PERMIT, JOIN_PERMIT, NEW_PERMIT } from "../permit-table.ts";

/**
 * Returns the JSON of a Join permit with some fields changed. A permit is the operator's signed, single-use permission
 * for a pod to start a member on its volume.
 */
const permitText = (change: Readonly<Record<string, unknown>> = {}): string =>
  JSON.stringify({ ...permitJson(JOIN_PERMIT), ...change });

describe("permits", () => {
  test("a permit is parsed from the format that the operator writes", () => {
    const text = `{"clusterUid":"u","podName":"x-0","podUid":"p1","mode":"Join","memberId":"b","etcdClusterId":"c",
      "initialCluster":[{"name":"x-1","peerUrls":["http://x-1.x-peers:2380"]},
        {"name":"x-0","peerUrls":["http://x-0.x-peers:2380"]}],"token":"u","issuedAt":"2026-01-01T00:00:00Z"}`;
    expect(parsePermit(text)).toEqual(JOIN_PERMIT);
  });

  test("a permit to adopt a volume names the volume's former cluster", () => {
    expect(parsePermit(JSON.stringify(permitJson(ADOPT_PERMIT)))).toEqual(ADOPT_PERMIT);
    expect(permittedMember(ADOPT_PERMIT)).toEqual({ selfId: 0xan, clusterId: 0xcn });
    const { formerClusterUid: _, ...rest } = permitJson(ADOPT_PERMIT);
    expect(() => parsePermit(JSON.stringify(rest))).toThrow("formerClusterUid is missing");
  });

  test("a permit may list members that have no name yet", () => {
    const initialCluster = [{ name: "", peerUrls: ["http://x-1:2380"] }];
    expect(parsePermit(permitText({ initialCluster })).initialCluster).toEqual(initialCluster);
  });

  test.each([
    ["that is not JSON", "{", "the permit is not JSON"],
    ["that is a list", "[]", "the permit is not a JSON object"],
    ["without a pod name", permitText({ podName: undefined }), "podName is missing"],
    ["with an empty pod UID", permitText({ podUid: "" }), "podUid is missing"],
    ["with a numeric cluster UID", permitText({ clusterUid: 7 }), "clusterUid is missing or is not a string"],
    [
      "with an unknown mode",
      permitText({ mode: "Existing" }),
      `the permit's mode is "Existing": it must be New, Join, Restore or Adopt`,
    ],
    ["to join without a member ID", permitText({ memberId: undefined }), "memberId is undefined"],
    ["to join with a member ID of 0", permitText({ memberId: "0" }), "must be a 64-bit ID in lower-case hex"],
    ["with a 65-bit ID", permitText({ memberId: "1ffffffffffffffff" }), "64-bit ID"],
    ["with an upper-case ID", permitText({ etcdClusterId: "C" }), "etcdClusterId"],
    ["with a 0x prefix in an ID", permitText({ memberId: "0xb" }), "64-bit ID"],
    ["without members", permitText({ initialCluster: [] }), "initialCluster must be a list"],
    ["with a member without URLs", permitText({ initialCluster: [{ name: "a", peerUrls: [] }] }), "a list of peerUrls"],
    [
      "with a member that is a string",
      permitText({ initialCluster: ["a"] }),
      "a member of initialCluster is not a JSON object",
    ],
    [
      "with an invalid timestamp",
      permitText({ issuedAt: "yesterday" }),
      `issuedAt is "yesterday": it must be a timestamp`,
    ],
  ])("a permit %s is rejected", (_what, text, message) => {
    expect(() => parsePermit(text)).toThrow(message);
  });

  test("two permits are equal only if all fields match", () => {
    expect(isSamePermit(JOIN_PERMIT, { ...JOIN_PERMIT })).toBe(true);
    expect(isSamePermit(JOIN_PERMIT, { ...JOIN_PERMIT, issuedAt: "2026-01-01T00:00:01Z" })).toBe(false);
    expect(isSamePermit(JOIN_PERMIT, { ...JOIN_PERMIT, memberId: 7n })).toBe(false);
    expect(isSamePermit(JOIN_PERMIT, NEW_PERMIT)).toBe(false);
  });

  test("a permit always yields the same member identity, however often it is used", () => {
    expect(permittedMember(JOIN_PERMIT)).toEqual({ selfId: 0xbn, clusterId: 0xcn });
    expect(
      isSameMember(permittedMember(NEW_PERMIT), permittedMember({ ...NEW_PERMIT, issuedAt: "2027-01-01T00:00:00Z" })),
    ).toBe(true);
    expect(isSameMember(permittedMember(NEW_PERMIT), permittedMember({ ...NEW_PERMIT, mode: "Restore" }))).toBe(true);
    expect(isSameMember(permittedMember(NEW_PERMIT), permittedMember({ ...NEW_PERMIT, token: "v" }))).toBe(false);
  });
});

test("a signed permit consists of two base64 strings", () => {
  const { payload, signature } = parseSignedPermit(`{"payload":"e30=","signature":"AAE="}`);
  expect([[...payload], [...signature]]).toEqual([
    [0x7b, 0x7d],
    [0, 1],
  ]);
  for (const text of ["", "7", "{}", `{"payload":"e30="}`, `{"payload":7,"signature":"AAE="}`]) {
    expect(() => parseSignedPermit(text)).toThrow(SyntaxError);
  }
});
