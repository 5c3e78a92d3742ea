import { readdirSync } from "node:fs";
import { delimiter, join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { packKvorum, runInShell, userEnvironment } from "#/test/support/members/installed-kvorum.ts";
import { manualPages } from "#/test/support/docs/manual.ts";
import { standInPrograms } from "#/test/support/processes/stand-in-programs.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";

const END_OF_BLOCK = "--- end of a block ---";

/**
 * The only programs that are not real, because the test must run without Docker. The Docker stand-in checks the build
 * context, from which `kvorum demo --prepare` then builds the image with buildah. The kind stand-in fails, so that
 * Kubernetes runs directly on this machine.
 */
const STAND_INS = {
  docker: '[ "$1" = push ] || { [ "$1" = build ] && [ -f "$4/Dockerfile" ] && [ -x "$4/dist/bin/etcd" ]; }',
  kind: "exit 1",
};

test("the quickstart's commands work as typed, and print what the page shows", { timeout: 3_600_000 }, async () => {
  const steps = quickstartSteps();
  const folder = tempFolder();
  const env = await installGlobally();
  const removeKubernetes = async () => void (await runInShell("kvorum demo --down --on machine", "/", env));
  // An earlier suite may have left its Kubernetes running, with an operator in it.
  await removeKubernetes();
  onTestFinished(removeKubernetes, 300_000);

  const script = ["exec 2>&1 </dev/null", "set -u", ...steps.map(({ commands }) => checked(commands))].join("\n");
  const { stdout } = await runInShell(script, folder, env).catch((error) => {
    throw new Error(`a command failed after this output:\n${error.stdout}`);
  });
  console.log(stdout);

  const outputs = stdout.split(`${END_OF_BLOCK}\n`);
  for (const [index, { commands, shown }] of steps.entries())
    if (shown !== undefined) expect.soft(outputs[index], commands).toMatch(outputPattern(shown));
  const outputOf = (text) => outputs[steps.findIndex(({ commands }) => commands.includes(text))];
  expect(outputOf("copy-0 -- etcdctl get greeting")).toBe("greeting\nhello\n");
  // Six members and the backup store have a claim each.
  expect(outputOf("kubectl delete pvc").match(/^persistentvolumeclaim .* deleted/gm)).toHaveLength(7);
  expect(outputOf("--down")).toContain("the cluster is gone");
  expect(readdirSync(folder)).toEqual([]);
});

/** Returns the page's shell blocks in order. A text block that follows one shows its output. */
function quickstartSteps() {
  const { blocks } = manualPages().find(({ path }) => path === "docs/quickstart.md");
  const steps = blocks.flatMap(({ language, text }, index) => {
    const next = blocks[index + 1];
    return language === "sh" ? [{ commands: text, shown: next?.language === "text" ? next.text : undefined }] : [];
  });
  const usedBlocks = steps.length + steps.filter(({ shown }) => shown !== undefined).length;
  expect(usedBlocks, "every block is a command or its output").toBe(blocks.length);
  return steps;
}

/** Installs the package with `--global` into a temporary prefix, and returns the environment of the reader's shell. */
async function installGlobally() {
  const prefix = tempFolder();
  await runInShell(`npm install --global --no-audit --no-fund --prefix '${prefix}' '${await packKvorum()}'`, prefix);
  const [standIns] = standInPrograms(STAND_INS).split(delimiter);
  // No command may reach the developer's own Kubernetes.
  return { ...userEnvironment(standIns, join(prefix, "bin")), KUBECONFIG: join(prefix, "no-kubeconfig") };
}

/** Appends a check of the block's status, because `sh -e` ignores a failure on the left of `&&`. */
function checked(commands: string): string {
  return `${commands}\n[ $? = 0 ]\necho '${END_OF_BLOCK}'`;
}

/** Matches a whole output. `…` stands for any lines if it is alone on its line, and otherwise for part of a line. */
function outputPattern(shown: string): RegExp {
  const lines = shown.split("\n").map((line) =>
    line === "…"
      ? "(?:.*\\n)*"
      : `${line
          .split("…")
          .map((part) => RegExp.escape(part))
          .join(".+")}\\n`,
  );
  return new RegExp(`^${lines.join("")}$`);
}
