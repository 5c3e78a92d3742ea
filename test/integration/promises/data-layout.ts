import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";

/** What a data directory with large values looks like on disk. */
export interface DataLayout {
  readonly format: string;
  readonly hasValueFiles: boolean;
}

export const INLINE: DataLayout = { format: "1\n", hasValueFiles: false };
export const VALUE_FILES: DataLayout = { format: "2\n", hasValueFiles: true };
export const WITH_STANDBY: DataLayout = { format: "3\n", hasValueFiles: true };

export function layoutOf({ dataDir }: { readonly dataDir: string }): DataLayout {
  return {
    format: readFileSync(join(dataDir, "member/format"), "utf8"),
    hasValueFiles: readdirSync(dataDir, { recursive: true }).some((name) => name.endsWith(".val")),
  };
}
