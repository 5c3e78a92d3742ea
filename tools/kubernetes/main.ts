import { Argument, Command, Option } from "commander";
import { errorChainMessages } from "../error-chain-messages.ts";
import {
  cutOff,
  deleteWorker,
  down,
  drain,
  kubeconfigPath,
  kubectlPath,
  loadImage,
  loadS3Gateway,
  powerOff,
  reconnect,
  startWorkers,
  up,
  WORKERS,
  type Worker,
} from "./cluster.ts";
import { STORES, type Store } from "./control-plane.ts";
import { hostChanges } from "./host-changes.ts";
import { status } from "./status.ts";

/** `node tools/kubernetes/main.ts`: manages a throwaway Kubernetes for experiments, which can be removed completely. */
const HELP_FOOTER = `
Needs Linux, root and Debian's packages, which "up" installs. The first "up" downloads Kubernetes 1.37, or the version in
KVORUM_KUBERNETES. If its release is unreachable, "up" installs it from conda-forge (up to 1.34) or builds it with Go.

${hostChanges()}
The cluster has no outside network access. Load images with "load-image". Only cluster names resolve.

Try:
  node tools/kubernetes/main.ts up
  export KUBECONFIG=$(node tools/kubernetes/main.ts kubeconfig)
  alias kubectl=${kubectlPath}
  kubectl get pods --all-namespaces
  node tools/kubernetes/main.ts load-image      then name localhost/kvorum:dev with imagePullPolicy: Never
  node tools/kubernetes/main.ts worker start node2 node3 node4
  node tools/kubernetes/main.ts down`;

const WORKER_ACTIONS = {
  start: (worker: Worker) => startWorkers([worker]),
  drain,
  "cut-off": cutOff,
  reconnect,
  "power-off": powerOff,
  delete: deleteWorker,
};

const program = new Command("kubernetes")
  .description("A throwaway Kubernetes on this machine")
  .addHelpText("after", HELP_FOOTER);
program
  .command("up")
  .description("start the cluster unless it is running, and wait until pods with claims can run")
  .addOption(
    new Option("--store <server>", "the API server's store: etcd 3.6 (the default), or Kvorum from dist/bin").choices(
      STORES,
    ),
  )
  .action((options: { readonly store?: Store }) => up(options));
program
  .command("down")
  .description("stop the cluster, or clean up after a crash, and remove all its data")
  .action(() => down());
program
  .command("worker")
  .description("add or change workers, which are nodes with their own kubelet. They take three zones in turn")
  .addArgument(new Argument("<action>").choices(Object.keys(WORKER_ACTIONS)))
  .addArgument(new Argument("<names...>").choices(WORKERS.map(({ name }) => name)))
  .action(async (action: keyof typeof WORKER_ACTIONS, names: readonly string[]) => {
    for (const worker of WORKERS.filter(({ name }) => names.includes(name))) {
      await WORKER_ACTIONS[action](worker);
      console.log(`${worker.name} in ${worker.zone}: ${action} is done`);
    }
  });
program
  .command("status")
  .description("show the running programs and their log files")
  .action(async () => {
    console.log((await status()).join("\n"));
  });
program
  .command("load-image")
  .description("build this checkout's image and load it onto the node")
  .option("--from <folder>", "build another checkout, which must not change during the build")
  .option("--s3", "load the image of an S3 gateway for backups instead")
  .action(async ({ from, s3 }: { readonly from?: string; readonly s3?: boolean }) => {
    console.log(await (s3 === true ? loadS3Gateway() : loadImage(from === undefined ? {} : { folder: from })));
  });
program
  .command("kubeconfig")
  .description("print the path of the administrator's kubeconfig")
  .action(() => {
    console.log(kubeconfigPath);
  });

try {
  await program.parseAsync();
} catch (error) {
  console.error(errorChainMessages(error).join("\n  because: "));
  process.exitCode = 1;
}
