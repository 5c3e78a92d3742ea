import { writeFileSync } from "node:fs";
import { delimiter, join } from "node:path";
import { tempFolder } from "../harness/temp-folder.ts";

/** Writes a shell script in place of each named program, and returns a PATH that finds the scripts first. */
export function standInPrograms(scripts: Readonly<Record<string, string>>): string {
  const folder = tempFolder();
  for (const [name, script] of Object.entries(scripts))
    writeFileSync(join(folder, name), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
  return `${folder}${delimiter}${process.env["PATH"] ?? ""}`;
}
