import { spawnSync } from "node:child_process";
import { copyFileSync, existsSync, mkdirSync, renameSync } from "node:fs";
import { join } from "node:path";
import { Verdicts } from "../../test/support/harness/verdicts.ts";
import { withCondaPrograms } from "../programs/conda-programs.ts";
import { binFolder, goBinary, type GoModule } from "../programs/go-binaries.ts";
import { repositoryRoot } from "../repository-root.ts";
import { PINS } from "../pins.ts";

const ACTIONLINT_VERSION = PINS.actionlint.version;
const SHELLCHECK_VERSION = PINS.shellcheck.version;
const PUBLISH_SCRIPT = "tools/release/publish.sh";

const ACTIONLINT: GoModule = {
  name: "actionlint",
  require: [`github.com/rhysd/actionlint@v${ACTIONLINT_VERSION}`],
  conda: [`actionlint=${ACTIONLINT_VERSION}`],
  builds: [{ name: "actionlint", path: "github.com/rhysd/actionlint/cmd/actionlint" }],
};

/** `npm run verify -- workflows [ARGS]`: lints the GitHub workflows with actionlint, and their scripts with shellcheck. */
const actionlint = goBinary([ACTIONLINT], "actionlint");
const shellcheck = findShellcheck();
if (shellcheck === "") console.warn("the workflows' scripts are not checked: install shellcheck or micromamba");
const { status, error } = spawnSync(actionlint, [`-shellcheck=${shellcheck}`, ...process.argv.slice(2)], {
  cwd: repositoryRoot,
  stdio: "inherit",
});
if (error !== undefined) throw error;
const verdicts = new Verdicts();
await verdicts.conclude(() => {
  verdicts.check(status === 0, "actionlint found no problems");
  if (shellcheck === "") return;
  const script = spawnSync(shellcheck, [PUBLISH_SCRIPT], { cwd: repositoryRoot, stdio: "inherit" });
  verdicts.check(script.status === 0, `shellcheck found no problems in ${PUBLISH_SCRIPT}`);
});

/**
 * Returns the pinned shellcheck from conda-forge, or else the one on the PATH. Go cannot build it. Returns an empty
 * string if there is none, which makes actionlint skip the scripts.
 */
function findShellcheck(): string {
  const pinned = join(binFolder(), `shellcheck-${SHELLCHECK_VERSION}`);
  const install = (folder: string): void => {
    const tempPath = `${pinned}.${String(process.pid)}.new`;
    copyFileSync(join(folder, "shellcheck"), tempPath);
    renameSync(tempPath, pinned);
  };
  mkdirSync(binFolder(), { recursive: true });
  if (!existsSync(pinned)) withCondaPrograms([`shellcheck=${SHELLCHECK_VERSION}`], install);
  return [pinned, "shellcheck"].find((program) => spawnSync(program, ["--version"]).status === 0) ?? "";
}
