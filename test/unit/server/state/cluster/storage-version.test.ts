import { describe, expect, test } from "vitest";
import { META } from "#/server/storage/backend/buckets.ts";
import { WriteBuffer } from "#/server/storage/backend/write-buffer.ts";
import { StorageVersion } from "#/server/state/cluster/storage-version.ts";

/** Creates a StorageVersion with the given stored row, for a member whose last entry has the given term. */
function storeWith(row: string | undefined, term = 2) {
  const buffer = new WriteBuffer();
  const version = new StorageVersion(buffer, () => term, { major: 3, minor: 6 });
  if (row !== undefined) version.load(row);
  return { version, written: () => buffer.get("meta", META.storageVersion) };
}

const noLogVersion = (): undefined => undefined;

describe("the storage version", () => {
  test.each([
    ["the version is read from its row in the meta bucket", "3.6.0", 2, "3.6.0"],
    ["the version is 3.5 if there is no row", undefined, 2, "3.5.0"],
    ["the version is 3.5 if the row is not a valid version", "six", 2, "3.5.0"],
    ["the version is unknown until there is a term", undefined, 0, undefined],
  ])("%s", (_, row, term, expected) => {
    expect(storeWith(row, term).version.detected).toBe(expected);
  });

  test("the version is reported for a snapshot only if there is a row", () => {
    expect(storeWith(undefined).version.storedVersion).toBeUndefined();
    expect(storeWith("3.6.0").version.storedVersion).toBe("3.6.0");
  });

  test("the version of a later release is rejected", () => {
    expect(storeWith("3.7.0").version.incompatibilityReason).toBe('version "3.7.0" is not supported');
    expect(
      [storeWith("3.6.0"), storeWith(undefined), storeWith(undefined, 0)].map(
        (store) => store.version.incompatibilityReason,
      ),
    ).toEqual([undefined, undefined, undefined]);
  });
});

describe("updating to the cluster version", () => {
  test("an update restores the row that etcdutl migrate removed", () => {
    const { version, written } = storeWith(undefined);
    expect(version.updateToClusterVersion("3.6.0", noLogVersion)).toEqual({
      kind: "updated",
      from: "3.5.0",
      to: "3.6.0",
    });
    expect([version.storedVersion, version.detected]).toEqual(["3.6.0", "3.6.0"]);
    expect(written()).toEqual(new TextEncoder().encode("3.6.0"));
    expect(version.updateToClusterVersion("3.6.0", noLogVersion)).toEqual({ kind: "same" });
  });

  test("a downgrade to 3.5 deletes the row", () => {
    const { version, written } = storeWith("3.6.0");
    expect(version.updateToClusterVersion("3.5.0", noLogVersion)).toEqual({
      kind: "updated",
      from: "3.6.0",
      to: "3.5.0",
    });
    expect([version.storedVersion, version.detected, written()]).toEqual([undefined, "3.5.0", "deleted"]);
  });

  test("a downgrade keeps the row while the log requires a newer release", () => {
    const { version, written } = storeWith("3.6.0");
    expect(version.updateToClusterVersion("3.5.0", () => ({ major: 3, minor: 6 }))).toEqual({
      kind: "refused",
      from: "3.6.0",
      reason:
        "cannot downgrade storage, WAL contains newer entries, as the target version (3.5.0) is lower than " +
        "the version (3.6.0) detected from WAL logs",
    });
    expect([version.storedVersion, written()]).toEqual(["3.6.0", undefined]);
  });

  test("an upgrade does not read the log", () => {
    const { version } = storeWith(undefined);
    expect(version.updateToClusterVersion("3.6.0", () => expect.fail("the log must not be read")).kind).toBe("updated");
  });

  test.each([
    ["while the cluster version is not set", "3.6.0", 2, undefined, { kind: "same" }],
    ["while some members' versions are unknown", "3.6.0", 2, "3.0.0", { kind: "same" }],
    [
      "if there is no migration path",
      "3.6.0",
      2,
      "3.4.0",
      { kind: "refused", from: "3.6.0", reason: 'cannot create migration plan: version "3.5.0" is not supported' },
    ],
    [
      "if the store has no term yet",
      undefined,
      0,
      "3.6.0",
      {
        kind: "refused",
        from: undefined,
        reason: "cannot detect storage schema version: missing term information",
      },
    ],
  ])("an update leaves the row unchanged %s", (_, row, term, clusterVersion, expected) => {
    const { version, written } = storeWith(row, term);
    expect(version.updateToClusterVersion(clusterVersion, noLogVersion)).toEqual(expected);
    expect([version.storedVersion, written()]).toEqual([row, undefined]);
  });
});
