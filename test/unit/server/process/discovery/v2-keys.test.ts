import { expect, test } from "vitest";
import { parseV2Response, parseV2Error } from "#/server/process/discovery/v2-keys.ts";

test("parses a folder with its child nodes", () => {
  const body = `{"action":"get","node":{"key":"/d/t","dir":true,"nodes":[
    {"key":"/d/t/f794","value":"a=http://a:2380","modifiedIndex":6,"createdIndex":5}],"modifiedIndex":4,"createdIndex":4}}`;
  expect(parseV2Response(body, "7")).toEqual({
    index: 7,
    node: {
      key: "/d/t",
      value: "",
      createdIndex: 4,
      modifiedIndex: 4,
      nodes: [{ key: "/d/t/f794", value: "a=http://a:2380", createdIndex: 5, modifiedIndex: 6, nodes: [] }],
    },
  });
});

test("parses the root folder, which has no key", () => {
  const child = '{"key":"/f794","value":"a=http://a:2380","modifiedIndex":6,"createdIndex":5}';
  const { node } = parseV2Response(`{"action":"get","node":{"dir":true,"nodes":[${child}]}}`, "7")!;
  expect(node).toMatchObject({ key: "", nodes: [{ key: "/f794" }] });
});

test.each(["", "404 page not found", "[]", "null", "{}", '{"node":3}', '{"node":{"key":3}}'])(
  "%j is not a v2 API response",
  (body) => {
    expect(parseV2Response(body, undefined)).toBeUndefined();
  },
);

test("formats an error response as etcd does", () => {
  const error = parseV2Error('{"errorCode":105,"message":"Key already exists","cause":"/d/t/a","index":5}');
  expect(error).toMatchObject({ code: 105, message: "105: Key already exists (/d/t/a) [5]" });
  expect(parseV2Error("404 page not found\n")).toBeUndefined();
});
