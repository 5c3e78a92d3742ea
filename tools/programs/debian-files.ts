import { execFileSync } from "node:child_process";
import { existsSync, mkdirSync, mkdtempSync, readdirSync, renameSync, rmSync } from "node:fs";
import { basename, join } from "node:path";
import { binFolder } from "./go-binaries.ts";

/**
 * Returns a cached copy of a file or a folder from Debian packages. They are only unpacked, because installing them
 * needs root, and may start a service or register an emulator for the whole machine.
 */
export function debianFiles(packages: readonly string[], path: string, name = basename(path)): string {
  const cached = join(binFolder(), `debian-${name}`);
  if (existsSync(cached)) return cached;
  mkdirSync(binFolder(), { recursive: true });
  const tempFolder = mkdtempSync(`${cached}-`);
  const run = (program: string, ...args: string[]): void => {
    execFileSync(program, args, { cwd: tempFolder, stdio: ["ignore", "ignore", "pipe"] });
  };
  try {
    console.log(`downloading Debian's ${packages.join(", ")} …`);
    run("apt-get", "download", ...packages);
    for (const file of readdirSync(tempFolder)) run("dpkg-deb", "--extract", file, "root");
    renameSync(join(tempFolder, "root", path), cached);
    return cached;
  } finally {
    rmSync(tempFolder, { recursive: true, force: true });
  }
}
