import { execFileSync } from "node:child_process";
import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, cpSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Command } from "commander";
import { withFileLock } from "./kubernetes/file-lock.ts";
import { imageSbom } from "./release/image-sbom.ts";
import { parseBaseImage, isPinned } from "./release/pinned-base.ts";
import { allCrds, checksums, packChart, packClient, packPrograms } from "./release/release-files.ts";
import { LOCAL_BASE, releaseImage, requireImageBuilder } from "./release/release-image.ts";
import { releaseNotes } from "./release/release-notes.ts";
import { validateRelease, type ReleaseRequest } from "./release/release.ts";
import { declaredVersions } from "./release/declared-versions.ts";
import { repositoryRoot } from "./repository-root.ts";

interface Options extends ReleaseRequest {
  readonly base: string;
  readonly out: string;
}

const read = (file: string): string => readFileSync(join(repositoryRoot, file), "utf8");

/** `npm run release`: builds the files of a release. See docs/internals/releasing.md. */
const program = new Command("npm run release --")
  .description("Makes the files of a release in a folder. Publishes nothing.")
  .requiredOption("--repository <owner/name>", "the repository on GitHub that will have the release")
  .requiredOption("--image <registry/name>", "where the image will be pushed; the chart's default")
  .option("--charts <registry/path>", "where the chart will be pushed, under the name kvorum (default: IMAGE/charts)")
  .option("--tag <tag>", "require this version, a finished changelog, a pinned base and no uncommitted changes")
  .option("--architectures <list>", "amd64, arm64 or both (the default), with a comma")
  .option(
    "--base <image>",
    `the Node.js image, or "local" to make one without a registry`,
    parseBaseImage(read("Dockerfile")),
  )
  .option("--out <folder>", "a new or empty folder", "release")
  .action(makeRelease);

try {
  await program.parseAsync();
} catch (error) {
  console.error((error as Error).message);
  process.exitCode = 1;
}

async function makeRelease({ base, out, ...request }: Options): Promise<void> {
  const release = validateRelease(request, declaredVersions());
  const isTagged = request.tag !== undefined;
  if (isTagged && base !== LOCAL_BASE && !isPinned(base))
    throw new Error(
      `a tagged release needs its base by digest, not ${base}: run "npm run verify -- pin-base", and commit`,
    );
  const notes = releaseNotes(release, read("CHANGELOG.md"), { isTagged });
  if (isTagged) requireAllCommitted();
  if (existsSync(out) && readdirSync(out).length > 0)
    throw new Error(`${out} is not empty: remove it, or pass another --out`);
  requireImageBuilder(release, base);
  const tempFolder = mkdtempSync(join(tmpdir(), "kvorum-release-"));
  // The files are collected in a temporary folder, so that a failed build leaves nothing that looks like a release.
  const folder = join(tempFolder, "release");
  const stem = join(folder, `kvorum-${release.version}`);
  try {
    mkdirSync(folder);
    const runtimes = await withFileLock("images", () => releaseImage(release, { base, workFolder: tempFolder, stem }));
    for (const runtime of runtimes) writeFileSync(`${stem}-${runtime.architecture}.spdx.json`, imageSbom(runtime));
    console.log("the chart and the npm packages …");
    packChart(release, tempFolder, folder);
    packPrograms(release, tempFolder, folder);
    packClient(tempFolder, folder);
    writeFileSync(`${stem}-crds.yaml`, allCrds());
    cpSync(join(repositoryRoot, "tools/kubeadm/swap-etcd.sh"), join(folder, "swap-etcd.sh"));
    writeFileSync(join(folder, "NOTES.md"), notes);
    writeFileSync(join(folder, "SHA256SUMS"), checksums(folder));
    cpSync(folder, out, { recursive: true });
  } finally {
    rmSync(tempFolder, { recursive: true, force: true });
  }
  for (const file of readdirSync(out)) console.log(join(out, file));
}

function requireAllCommitted(): void {
  const changes = execFileSync("git", ["status", "--porcelain"], { cwd: repositoryRoot, encoding: "utf8" });
  if (changes !== "") throw new Error(`a tagged release must not have uncommitted changes:\n${changes}`);
}
