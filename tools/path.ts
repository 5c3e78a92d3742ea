import { join } from "node:path";
import { writeImageContext } from "./demo/image-context.ts";
import { errorChainMessages } from "./error-chain-messages.ts";
import { repositoryRoot } from "./repository-root.ts";

/** `kvorum path`: prints a folder that Helm or Docker needs, wherever the package is installed. */
const HELP = `Usage: kvorum path chart|image-context

Prints the path of a folder:

chart          the operator's Helm chart, as in: helm install kvorum "$(kvorum path chart)"
image-context  the build context of the image, as in: docker build --tag REF "$(kvorum path image-context)"
               The command first fills the folder, in ~/.cache/kvorum, with this package's built files.`;

const FOLDERS: ReadonlyMap<string, () => string> = new Map([
  ["chart", () => join(repositoryRoot, "charts/kvorum")],
  ["image-context", writeImageContext],
]);

const args = process.argv.slice(2);
try {
  const folder = FOLDERS.get(args.join(" "));
  if (args.includes("--help") || args.includes("-h")) console.log(HELP);
  else if (folder === undefined) throw new Error(`name one folder: ${[...FOLDERS.keys()].join(" or ")}`);
  else console.log(folder());
} catch (error) {
  console.error(`Error: ${errorChainMessages(error).join("\n  because: ")}`);
  process.exitCode = 1;
}
