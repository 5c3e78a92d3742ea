import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import { existsSync, mkdirSync, mkdtempSync, readFileSync, renameSync, rmSync, statSync, writeFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { imageFolder } from "./layout.ts";

/** Images that each contain one static program, and are named after it. */
export const PAUSE_IMAGE = "localhost/pause:1";
export const COREDNS_IMAGE = "localhost/coredns:1";

const ARCHITECTURES: Readonly<Record<string, string>> = { x64: "amd64", arm64: "arm64" };

/**
 * Builds an image that contains only one static program, and returns the path of its archive in `docker save` format.
 * An existing archive is reused if it is newer than the program.
 */
export function programImage(binary: string, image: string, args: readonly string[] = []): string {
  const program = basename(binary);
  const archive = join(imageFolder, `${program}.tar`);
  if (existsSync(archive) && isNewer(archive, binary)) return archive;
  mkdirSync(imageFolder, { recursive: true });
  const tempFolder = mkdtempSync(join(imageFolder, `${program}-`));
  try {
    tar(tempFolder, "layer.tar", [binary]);
    const layer = createHash("sha256")
      .update(readFileSync(join(tempFolder, "layer.tar")))
      .digest("hex");
    const config = {
      architecture: ARCHITECTURES[process.arch] ?? process.arch,
      os: "linux",
      config: { Entrypoint: [`/${program}`, ...args], User: "65532:65532" },
      rootfs: { type: "layers", diff_ids: [`sha256:${layer}`] },
    };
    writeFileSync(join(tempFolder, "config.json"), JSON.stringify(config));
    const manifest = [{ Config: "config.json", RepoTags: [image], Layers: ["layer.tar"] }];
    writeFileSync(join(tempFolder, "manifest.json"), JSON.stringify(manifest));
    tar(
      tempFolder,
      "image.tar",
      ["manifest.json", "config.json", "layer.tar"].map((file) => join(tempFolder, file)),
    );
    renameSync(join(tempFolder, "image.tar"), archive);
  } finally {
    rmSync(tempFolder, { recursive: true, force: true });
  }
  return archive;
}

/** Writes a tar archive of the files, without their folders and with root as their owner. */
function tar(folder: string, archive: string, files: readonly string[]): void {
  const members = files.flatMap((file) => ["-C", dirname(file), basename(file)]);
  execFileSync("tar", ["--owner=0", "--group=0", "--numeric-owner", "-cf", join(folder, archive), ...members]);
}

function isNewer(file: string, otherFile: string): boolean {
  return statSync(file).mtimeMs > statSync(otherFile).mtimeMs;
}
