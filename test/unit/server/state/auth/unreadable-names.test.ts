import { create, toBinary } from "@bufbuild/protobuf";
import { describe, expect, test } from "vitest";
import { bucketKey } from "#/server/storage/backend/buckets.ts";
import { RoleSchema, UserSchema } from "#/server/lib/proto/gen/auth_pb.js";
import { bytes, TestMachine } from "#/test/support/storage/test-machine.ts";

const INVALID_NAME = Uint8Array.of(0x61, 0xff);
const ESCAPED_NAME = "\uFFFD61ff";

describe.each([
  ["user", "authUsers", UserSchema, { authUserDelete: { name: ESCAPED_NAME } }],
  ["role", "authRoles", RoleSchema, { authRoleDelete: { role: ESCAPED_NAME } }],
])("a %s whose stored name is not valid UTF-8", (kind, bucket, schema, deletion) => {
  const memberWith = (...names) => {
    const member = new TestMachine();
    member.write(
      names.map((name) => ({ key: bucketKey(bucket, name), value: toBinary(schema, create(schema, { name })) })),
    );
    return member.restarted();
  };
  const namesOf = ({ machine: { auth } }) => ({
    all: auth[`${kind}Names`],
    unreadable: auth.unreadableNames[`${kind}s`],
  });

  test("is listed and reported under its escaped name", () => {
    const member = memberWith(INVALID_NAME, bytes("valid"));
    expect(namesOf(member)).toEqual({ all: ["valid", ESCAPED_NAME], unreadable: [ESCAPED_NAME] });
  });

  test.each([
    ["its only row", [INVALID_NAME]],
    ["a second row under the escaped name", [INVALID_NAME, bytes(ESCAPED_NAME)]],
  ])("stays deleted after a restart, with %s", (_, names) => {
    const member = memberWith(...names, bytes("valid"));
    expect(member.apply(deletion).fault).toBeUndefined();
    const remaining = { all: ["valid"], unreadable: [] };
    expect([namesOf(member), namesOf(member.restarted())]).toEqual([remaining, remaining]);
  });
});
