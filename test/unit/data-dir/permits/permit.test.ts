import { describe, expect, test } from "vitest";
import {
  isSamePermit,
  parsePermit,
  parseSignedPermit,
  permitJson,
} from "../../../../server/data-dir/permits/permit.ts";
import { isSameMember, permittedMember } from "../../../../server/data-dir/permits/permitted-member.ts";
import { ADOPT, JOIN, NEW } from "../permit-table.ts";

const permitText = (change: Readonly<Record<string, unknown>> = {}): string =>
  JSON.stringify({ ...permitJson(JOIN), ...change });

describe("a permit", () => {
  test("is read as the operator writes it", () => {
    const text = `{"clusterUid":"u","podName":"x-0","podUid":"p1","mode":"Join","memberId":"b","etcdClusterId":"c",
      "initialCluster":[{"name":"x-1","peerUrls":["http://x-1.x-peers:2380"]},
        {"name":"x-0","peerUrls":["http://x-0.x-peers:2380"]}],"token":"u","issuedAt":"2026-01-01T00:00:00Z"}`;
    expect(parsePermit(text)).toEqual(JOIN);
  });

  test("to adopt a volume says whose it was", () => {
    expect(parsePermit(JSON.stringify(permitJson(ADOPT)))).toEqual(ADOPT);
    expect(permittedMember(ADOPT)).toEqual({ selfId: 0xan, clusterId: 0xcn });
    const { formerClusterUid: _, ...rest } = permitJson(ADOPT);
    expect(() => parsePermit(JSON.stringify(rest))).toThrow("formerClusterUid is missing");
  });

  test("may name members that have no name yet", () => {
    const initialCluster = [{ name: "", peerUrls: ["http://x-1:2380"] }];
    expect(parsePermit(permitText({ initialCluster })).initialCluster).toEqual(initialCluster);
  });

  test.each([
    ["that is not JSON", "{", "the permit is not JSON"],
    ["that is a list", "[]", "the permit is not a JSON object"],
    ["for no pod", permitText({ podName: undefined }), "podName is missing"],
    ["for an empty UID", permitText({ podUid: "" }), "podUid is missing"],
    ["for a number", permitText({ clusterUid: 7 }), "clusterUid is missing or is not a string"],
    [
      "of another mode",
      permitText({ mode: "Existing" }),
      `the permit's mode is "Existing": it must be New, Join, Restore or Adopt`,
    ],
    ["that joins as nobody", permitText({ memberId: undefined }), "memberId is undefined"],
    ["that joins as 0", permitText({ memberId: "0" }), "must be a 64-bit ID in lower-case hex"],
    ["with an id of 65 bits", permitText({ memberId: "1ffffffffffffffff" }), "64-bit ID"],
    ["with an id in capitals", permitText({ etcdClusterId: "C" }), "etcdClusterId"],
    ["with 0x", permitText({ memberId: "0xb" }), "64-bit ID"],
    ["without members", permitText({ initialCluster: [] }), "initialCluster must be a list"],
    ["with a member without URLs", permitText({ initialCluster: [{ name: "a", peerUrls: [] }] }), "a list of peerUrls"],
    [
      "with a member that is a text",
      permitText({ initialCluster: ["a"] }),
      "a member of initialCluster is not a JSON object",
    ],
    ["of no time", permitText({ issuedAt: "yesterday" }), `issuedAt is "yesterday": it must be a timestamp`],
  ])("%s is refused", (_what, text, message) => {
    expect(() => parsePermit(text)).toThrow(message);
  });

  test("is the same as another one only if all of it is", () => {
    expect(isSamePermit(JOIN, { ...JOIN })).toBe(true);
    expect(isSamePermit(JOIN, { ...JOIN, issuedAt: "2026-01-01T00:00:01Z" })).toBe(false);
    expect(isSamePermit(JOIN, { ...JOIN, memberId: 7n })).toBe(false);
    expect(isSamePermit(JOIN, NEW)).toBe(false);
  });

  test("makes of the pod one certain member, however often it is used", () => {
    expect(permittedMember(JOIN)).toEqual({ selfId: 0xbn, clusterId: 0xcn });
    expect(isSameMember(permittedMember(NEW), permittedMember({ ...NEW, issuedAt: "2027-01-01T00:00:00Z" }))).toBe(
      true,
    );
    expect(isSameMember(permittedMember(NEW), permittedMember({ ...NEW, mode: "Restore" }))).toBe(true);
    expect(isSameMember(permittedMember(NEW), permittedMember({ ...NEW, token: "v" }))).toBe(false);
  });
});

test("a signed permit is two texts in base64", () => {
  const { payload, signature } = parseSignedPermit(`{"payload":"e30=","signature":"AAE="}`);
  expect([[...payload], [...signature]]).toEqual([
    [0x7b, 0x7d],
    [0, 1],
  ]);
  for (const text of ["", "7", "{}", `{"payload":"e30="}`, `{"payload":7,"signature":"AAE="}`]) {
    expect(() => parseSignedPermit(text)).toThrow(SyntaxError);
  }
});
