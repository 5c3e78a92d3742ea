import { execFileSync } from "node:child_process";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { homedir, tmpdir } from "node:os";
import { join } from "node:path";
import { brotliCompressSync, brotliDecompressSync, constants } from "node:zlib";
import { copyOf } from "#/test/support/members/member-site.ts";
import { atEnd } from "#/test/support/harness/lifetime.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";

/**
 * One kind of data that a build leaves behind. Both methods use the working directory. `root` is a built source
 * tree.
 */
export interface SampleKind {
  /** Lets the build write the files. Returns what it has served from them, as plain JSON. Absent if only old builds can. */
  readonly write?: (root: string) => Promise<unknown>;
  /** Checks that the build serves the same from the files. */
  readonly check: (root: string, expected: unknown) => Promise<void>;
}

/** Names the file `samples/COMMIT-KIND.tar.br`. */
export interface StoredSample {
  readonly commit: string;
  readonly kind: string;
}

/**
 * The working directory, by a path that is the same on every machine. A member saves the absolute paths of its WAL and of
 * damaged files. It also syncs the two folders above a separate WAL, so that needs a folder in between.
 */
export const HERE = "/proc/self/cwd";

const FOLDER = join(import.meta.dirname, "samples");
const SUFFIX = ".tar.br";
const EXPECTED_FILE = "expected.json";
const PACK_FLAGS = ["--sparse", "--sort=name", "--owner=0", "--group=0", "--numeric-owner"];

export function storedSamples(): readonly StoredSample[] {
  return readdirSync(FOLDER).map((file) => {
    const [commit = "", ...words] = file.replace(SUFFIX, "").split("-");
    return { commit, kind: words.join("-") };
  });
}

/** Makes an empty folder the working directory until the test ends. */
export function enterTempFolder(): void {
  const before = process.cwd();
  process.chdir(tempFolder());
  atEnd(() => process.chdir(before));
}

/** Stores the working directory without the members' logs and sockets, and the result of the kind's `write`. */
export function storeSample(sample: StoredSample, expected: unknown): void {
  writeFileSync(EXPECTED_FILE, JSON.stringify(expected));
  // In a sparse copy, the zeros of a preallocated WAL take no space.
  const cwd = copyOf(".", tempFolder());
  const args = ["--create", ...PACK_FLAGS, "--exclude=log", "--exclude=*:0", "."];
  const archive = execFileSync("tar", args, { cwd, maxBuffer: Infinity });
  const path = [tmpdir(), homedir()].find((folder) => archive.includes(`${folder}/`));
  if (path !== undefined) throw new Error(`the sample contains a path in ${path}: give the build a path below HERE`);
  const params = { [constants.BROTLI_PARAM_LGWIN]: constants.BROTLI_MAX_WINDOW_BITS };
  writeFileSync(pathOf(sample), brotliCompressSync(archive, { params }));
}

/** Unpacks a sample into the working directory, and returns the result of the kind's `write`. */
export function unpackSample(sample: StoredSample): unknown {
  execFileSync("tar", ["--extract", "--touch"], { input: brotliDecompressSync(readFileSync(pathOf(sample))) });
  return JSON.parse(readFileSync(EXPECTED_FILE, "utf8"));
}

function pathOf({ commit, kind }: StoredSample): string {
  return join(FOLDER, `${commit}-${kind}${SUFFIX}`);
}
