import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";

/** What a data directory with large values looks like on disk. */
export interface DataLayout {
  readonly format: string;
  readonly hasValueFiles: boolean;
}

export const CURRENT_LAYOUT: DataLayout = { format: "4\n", hasValueFiles: true };

export function layoutOf({ dataDir }: { readonly dataDir: string }): DataLayout {
  return {
    format: readFileSync(join(dataDir, "member/format"), "utf8"),
    hasValueFiles: readdirSync(dataDir, { recursive: true }).some((name) => name.endsWith(".val")),
  };
}
