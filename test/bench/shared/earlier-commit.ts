import { spawnSync } from "node:child_process";
import { existsSync } from "node:fs";
import { repositoryRoot } from "#/tools/repository-root.ts";
import type { BuildableCommit } from "#/test/integration/promises/built-release.ts";

/** The length of the releases' names, so that a commit shares its build with the release that it is. */
const NAME_LENGTH = 8;
/** Matches a hash, or a revision such as `HEAD~3`. */
const COMMIT_SYNTAX = /^[0-9a-f]{7,40}$|[~^]\d*$/;
/** Matches the names of `serverBinary`, which take precedence over a branch or a tag. */
const SERVER_NAME = /^(kvorum|source|etcd)(-3\.7)?$/;

/** Returns git's output, or undefined if it fails. */
type Git = (...args: readonly string[]) => string | undefined;

/**
 * Returns the commit that a hash, a tag or another revision names, or undefined if the name is that of a server or a
 * program. Throws if it names a commit that this clone lacks.
 */
export function earlierCommit(name: string, git: Git = runGit): BuildableCommit | undefined {
  if (SERVER_NAME.test(name) || (name.includes("/") && existsSync(name))) return undefined;
  const commit = git("rev-parse", "--verify", "--quiet", "--end-of-options", `${name}^{commit}`);
  if (commit !== undefined) return { name: commit.slice(0, NAME_LENGTH), commit };
  if (!COMMIT_SYNTAX.test(name)) return undefined;
  const isShallow = git("rev-parse", "--is-shallow-repository") === "true";
  const advice = isShallow ? 'it is shallow, so run "git fetch --unshallow"' : 'check the name, or run "git fetch"';
  throw new Error(`commit ${name} is not in this clone: ${advice}`);
}

function runGit(...args: readonly string[]): string | undefined {
  const { status, stdout } = spawnSync("git", args, { cwd: repositoryRoot, encoding: "utf8" });
  return status === 0 ? stdout.trim() : undefined;
}
