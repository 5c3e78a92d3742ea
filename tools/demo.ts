import { delimiter, resolve } from "node:path";
import { parseArgs } from "node:util";
import { errorChainMessages } from "./error-chain-messages.ts";
import { DemoError } from "./demo/demo-error.ts";
import { narrator } from "./demo/narrator.ts";
import { prepare } from "./demo/prepare.ts";
import { runDemo, tearDown } from "./demo/run-demo.ts";
import { KVORUM } from "./demo/shell.ts";

/** `kvorum demo`: demonstrates the operator on Kubernetes, and shows each command as a user would type it. */
const HELP = `Usage: kvorum demo [--context NAME | --on kind|machine] [--image REF] [--namespace NAME] [--verbose]
       kvorum demo --prepare FILE [--on kind|machine] [--verbose]
       kvorum demo --down [--context NAME | --on kind|machine] [--namespace NAME]

Installs the operator, creates a cluster, writes data, scales the cluster, deletes a pod, takes a backup and restores it
into a second cluster. It ends with "kubectl kvorum status". The demo prints its main commands as it runs them.

--on kind         start a throwaway Kubernetes in Docker; needs kind
--on machine      start one directly on this machine; needs Linux, root and apt-get
--context NAME    use this context of your kubeconfig; the demo never uses the current context by itself
--image REF       run this image instead of building one; nodes other than kind's and minikube's need it
--namespace NAME  the namespace of the clusters (default kvorum-demo)
--verbose         print every command, manifest and line of output
--prepare FILE    only start the throwaway Kubernetes and load the image, and write a shell's settings for them to FILE
--down            remove what the demo created

Without --context and --on, kind is the first choice. The demo downloads missing programs from their releases. If a release is
unreachable, it installs them from conda-forge with micromamba, or else builds them with Go. They are cached in ~/.cache/kvorum.`;

try {
  const { values: options } = parseArgs({
    options: {
      context: { type: "string" },
      on: { type: "string" },
      image: { type: "string" },
      namespace: { type: "string", default: "kvorum-demo" },
      verbose: { type: "boolean", default: false },
      prepare: { type: "string" },
      down: { type: "boolean", default: false },
      help: { type: "boolean", short: "h", default: false },
    },
  });
  // kubectl and Helm treat an empty name as the current context.
  if (options.context?.trim() === "") throw new DemoError("--context needs the name of a context");
  if (options.context !== undefined && options.on !== undefined)
    throw new DemoError("pass --context or --on, not both");
  if (options.prepare === "") throw new DemoError("--prepare needs the name of a file");
  if (options.prepare !== undefined && (options.down || (options.context ?? options.image) !== undefined))
    throw new DemoError(
      "--prepare starts a throwaway Kubernetes and builds its image: remove --context, --image and --down",
    );
  narrator.isVerbose = options.verbose;
  // These variables are meant for the user's own servers. The demo's commands must not see them.
  for (const name of Object.keys(process.env))
    if (/^(HELM_KUBE|KUBERNETES_MASTER$|ETCDCTL_)/.test(name)) delete process.env[name];
  // Make the paths absolute, because the commands run in the package's folder.
  const kubeconfigs = (process.env["KUBECONFIG"] ?? "").split(delimiter).filter((path) => path !== "");
  if (kubeconfigs.length > 0) process.env["KUBECONFIG"] = kubeconfigs.map((path) => resolve(path)).join(delimiter);
  if (options.help) console.log(HELP);
  else if (options.down) await tearDown(options);
  else if (options.prepare !== undefined) await prepare(options.prepare, options);
  else await runDemo(options);
} catch (error) {
  console.error(
    `\nError: ${errorChainMessages(error).join("\n  because: ")}\nRun "${KVORUM.displayName} demo --help" for the options.`,
  );
  process.exitCode = 1;
}
