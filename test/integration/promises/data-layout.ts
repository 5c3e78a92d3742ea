import { readdirSync, readFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { filesEndingWith } from "#/test/support/storage/damaged-files.ts";

/** What a data directory with large values looks like on disk. */
export interface DataLayout {
  readonly format: string;
  readonly hasValueFiles: boolean;
}

export const CURRENT_LAYOUT: DataLayout = { format: "5\n", hasValueFiles: true };

export function layoutOf({ dataDir }: { readonly dataDir: string }): DataLayout {
  return {
    format: readFileSync(join(dataDir, "member/format"), "utf8"),
    hasValueFiles: readdirSync(dataDir, { recursive: true }).some((name) => name.endsWith(".val")),
  };
}

/** Returns the names of the stores' folders. A member that installs a snapshot gets a new one. */
export function storeNames({ dataDir }: { readonly dataDir: string }): readonly string[] {
  return filesEndingWith(join(dataDir, "member"), "kvorum.json")
    .map((file) => basename(dirname(file)))
    .filter((name) => /^store-[0-9a-f]{16}$/.test(name));
}
