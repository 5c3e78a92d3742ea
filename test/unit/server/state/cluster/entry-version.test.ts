import { create, toBinary } from "@bufbuild/protobuf";
import { expect, test } from "vitest";
import { newestVersionIn, versionNeeded } from "#/server/state/cluster/entry-version.ts";
import { InternalRaftRequestSchema } from "#/server/lib/proto/gen/raft_internal_pb.js";
import { EntryType, type Entry } from "#/server/lib/proto/raft-message.ts";

type Request = Parameters<typeof create<typeof InternalRaftRequestSchema>>[1];

function entry(request: Request, type: EntryType = EntryType.Normal): Entry {
  return {
    type,
    term: 1,
    index: 1,
    data: toBinary(InternalRaftRequestSchema, create(InternalRaftRequestSchema, request)),
  };
}

/**
 * The protobuf tag of `downgradeVersionTest`, a request that etcd 3.6 introduced. The tests use these bytes as ordinary
 * data.
 */
const tag = Uint8Array.of(0xe2, 0xea, 0x04);

test.each([
  ["a put", entry({ put: { key: tag, value: tag } }), undefined],
  ["a downgrade", entry({ downgradeInfoSet: { enabled: true, ver: "3.5.0" } }), undefined],
  ["an empty entry", { ...entry({}), data: undefined }, undefined],
  ["a configuration change that contains the tag bytes", { ...entry({}, EntryType.ConfChange), data: tag }, undefined],
  ["an undecodable entry with the tag bytes", { ...entry({}), data: tag }, undefined],
  ["a 3.6 request", entry({ downgradeVersionTest: { ver: "3.6.0" } }), { major: 3, minor: 6 }],
  [
    "a 3.6 request that names an older version",
    entry({ downgradeVersionTest: { ver: "3.5.0" } }),
    { major: 3, minor: 6 },
  ],
  ["a request that names a newer version", entry({ downgradeVersionTest: { ver: "3.7.0" } }), { major: 3, minor: 7 }],
])("%s requires the version %o", (_, logEntry, version) => {
  expect(versionNeeded(logEntry)).toEqual(version);
});

test("newestVersionIn returns the newest version that any entry requires", () => {
  const entries = ["3.6.0", "3.8.0", "3.7.0"].map((ver) => entry({ downgradeVersionTest: { ver } }));
  expect(newestVersionIn([entry({}), ...entries])).toEqual({ major: 3, minor: 8 });
  expect(newestVersionIn([entry({})])).toBeUndefined();
});
