import { execFileSync } from "node:child_process";
import { existsSync, mkdirSync, mkdtempSync, readdirSync, renameSync, rmSync } from "node:fs";
import { join } from "node:path";
import { binFolder } from "./go-binaries.ts";

/**
 * Returns the folder with Debian's promtool and prometheus, or undefined if apt cannot provide them. The package is
 * only unpacked, because installing it needs root and starts a service.
 */
export function debianPrometheus(): string | undefined {
  const folder = join(binFolder(), "debian-prometheus");
  if (existsSync(folder)) return folder;
  mkdirSync(binFolder(), { recursive: true });
  const tempFolder = mkdtempSync(`${folder}-`);
  const run = (program: string, ...args: string[]): void => {
    execFileSync(program, args, { cwd: tempFolder, stdio: ["ignore", "ignore", "pipe"] });
  };
  try {
    console.log("downloading Debian's prometheus package …");
    run("apt-get", "download", "prometheus");
    for (const file of readdirSync(tempFolder)) run("dpkg-deb", "--extract", file, "root");
    if (!existsSync(join(tempFolder, "root/usr/bin/promtool"))) throw new Error("the package has no promtool");
    renameSync(join(tempFolder, "root/usr/bin"), folder);
    return folder;
  } catch (error) {
    console.log(`  apt cannot provide it: ${(error as Error).message.trim()}`);
    return undefined;
  } finally {
    rmSync(tempFolder, { recursive: true, force: true });
  }
}
