import { writeFileSync } from "node:fs";
import { delimiter, dirname, resolve } from "node:path";
import { shellQuote } from "../../server/cli/io/shell-quote.ts";
import { narrator } from "./narrator.ts";
import { KVORUM } from "./shell.ts";
import { prepareTarget, splitImage, type Target, type TargetOptions } from "./target.ts";

/**
 * `kvorum demo --prepare FILE`: starts the throwaway Kubernetes, loads the image, and writes the settings with which a
 * shell can use both. docs/quickstart.md continues from there.
 */
export async function prepare(file: string, options: TargetOptions): Promise<void> {
  writeFileSync(file, shellSettings(await prepareTarget(options)));
  narrator.heading("Kubernetes is ready");
  narrator.line(`Use it in this shell:  . ${shellQuote(resolve(file))}`);
  narrator.line(`Remove it:             ${KVORUM.displayName} demo --down`);
}

function shellSettings({ kubectl, helm, image }: Target): string {
  const { KUBECONFIG = "", PATH = "" } = process.env;
  // Moving a folder that is already on the PATH to its front could hide the user's other programs.
  const folders = [kubectl, helm]
    .map(({ path }) => dirname(path))
    .filter((dir) => !PATH.split(delimiter).includes(dir));
  const { repository, tag } = splitImage(image);
  return [
    `export KUBECONFIG=${shellQuote(KUBECONFIG)}`,
    ...(folders.length === 0 ? [] : [`export PATH=${shellQuote(folders.join(delimiter))}${delimiter}"$PATH"`]),
    `export IMAGE=${shellQuote(repository)}`,
    `export TAG=${shellQuote(tag)}`,
    "",
  ].join("\n");
}
