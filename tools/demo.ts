import { parseArgs } from "node:util";
import { DemoError } from "./demo/demo-error.ts";
import { runDemo, tearDown } from "./demo/run-demo.ts";

/** `npm run demo`: the main job on Kubernetes, command by command as a user would type it. */
const { values: options } = parseArgs({
  options: {
    context: { type: "string" },
    on: { type: "string" },
    image: { type: "string" },
    namespace: { type: "string", default: "kvorum-demo" },
    down: { type: "boolean", default: false },
    help: { type: "boolean", default: false },
  },
});

if (options.help) {
  console.log(`npm run demo -- [--context NAME | --on kind|machine] [--image REF] [--namespace NAME]
npm run demo -- --down [--context NAME | --on kind|machine]

Installs the operator by its chart, applies a cluster, writes data, scales it, deletes a pod, takes a backup to S3 and
restores it into a second cluster. Every command is printed before it runs.

--context NAME    use the Kubernetes of this context of your kubeconfig; kind and minikube get the image loaded, others
                  have to be able to pull it
--on kind         start a throwaway Kubernetes in Docker; needs kind
--on machine      start one right on this machine; needs Linux, root, Go and Debian packages, which are installed
--image REF       the image to run instead of one that is built from this checkout
--namespace NAME  where the clusters are made (default kvorum-demo)
--down            remove everything again

Without --context and --on, kind is the first choice. Programs that are missing are downloaded from their releases, or built where
these are out of reach, and kept in ~/.cache/kvorum.`);
} else {
  try {
    if (options.context !== undefined && options.on !== undefined)
      throw new DemoError("pass --context or --on, not both");
    if (options.down) await tearDown(options);
    else await runDemo(options);
  } catch (error) {
    if (!(error instanceof DemoError)) throw error;
    console.error(`\n${error.message}`);
    process.exitCode = 1;
  }
}
