import { expect, test } from "vitest";
import { NewerFormatError } from "#/server/member/data-dir/data-folder-error.ts";
import { writeDurableFile } from "#/server/storage/disk/durable-file.ts";
import { readStoreIdentity } from "#/server/member/data-dir/safeguards/identity-marker.ts";
import { SimulatedDisk } from "#/test/support/storage/simulated-disk.ts";

const FIELDS = { format: 1, memberId: "a", clusterId: "b", log: "c", origin: "o", bornAt: 7, walFolder: "/wal" };

async function read(content) {
  const disk = new SimulatedDisk();
  await writeDurableFile(disk, "/kvorum.json", JSON.stringify(content));
  return readStoreIdentity(disk, "/");
}

test.each(["o", undefined])(
  "a marker file with the origin %s is read, and unknown fields are ignored",
  async (origin) => {
    const identity = { selfId: 10n, clusterId: 11n, logId: 12n, origin, bornAt: 7, walFolder: "/wal" };
    expect(await read({ ...FIELDS, origin, later: true })).toEqual(identity);
  },
);

test.each([
  [null, "not a JSON object"],
  [1, "not a JSON object"],
  [{ ...FIELDS, format: "1" }, "format field"],
  [{ ...FIELDS, origin: 1 }, "origin field"],
  [{ ...FIELDS, log: undefined }, "log"],
  [{ ...FIELDS, bornAt: undefined }, "not a store marker file"],
  [{ ...FIELDS, walFolder: undefined }, "not a store marker file"],
])("an invalid marker file is reported with its remedy (%#)", async (content, reason) => {
  await expect(read(content)).rejects.toThrow(new RegExp(`cannot be used: .*${reason}.*remove kvorum.json from both`));
});

test("a newer release's marker file is not taken for a damaged one, which a user would remove", async () => {
  await expect(read({ ...FIELDS, format: 2 })).rejects.toThrow(NewerFormatError);
});
