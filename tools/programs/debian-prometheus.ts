import { existsSync } from "node:fs";
import { join } from "node:path";
import { debianFiles } from "./debian-files.ts";

/** Returns the folder with Debian's promtool and prometheus, or undefined if apt cannot provide them. */
export function debianPrometheus(): string | undefined {
  try {
    const folder = debianFiles(["prometheus"], "usr/bin", "prometheus");
    if (!existsSync(join(folder, "promtool"))) throw new Error("the package has no promtool");
    return folder;
  } catch (error) {
    console.log(`  apt cannot provide Prometheus: ${(error as Error).message.trim()}`);
    return undefined;
  }
}
