import { expect, test } from "vitest";
import { storeOptions } from "#/server/storage/leveldb/store-options.ts";

test.each([
  { mib: 512, files: 1_048_576, tables: 1256 },
  { mib: 32_768, files: 1_048_576, tables: 17_384 },
  { mib: 32_768, files: 1024, tables: 1102 },
])(
  "with $mib MiB of memory and a limit of $files open files, LevelDB's maxOpenFiles is $tables",
  ({ mib, files, tables }) => {
    expect(storeOptions(mib * 2 ** 20, files).maxOpenFiles).toBe(tables);
  },
);
