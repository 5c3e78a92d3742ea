import { Option } from "commander";
import { down, startKubeadmNetwork } from "#/tools/kubernetes/cluster.ts";
import { keepOption, suiteCommand } from "../support/harness/suite-command.ts";
import { Verdicts } from "../support/harness/verdicts.ts";
import type { KubeadmNode } from "./kubeadm/kubeadm-node.ts";
import { checkSoleNode } from "./kubeadm/sole-node.ts";
import { checkThreeNodes } from "./kubeadm/three-nodes.ts";

const PARTS = { "sole-node": checkSoleNode, "three-nodes": checkThreeNodes };

const { only, keep } = suiteCommand(
  "kubeadm",
  `The real kubeadm sets up control planes with etcd. The commands of docs/server/replace-etcd.md move them to Kvorum and back, as
typed. In between, kubeadm upgrades them, joins and resets a node, and renews the certificates. It needs root, and no throwaway
Kubernetes may be running. The part sole-node starts on etcd 3.5, which kubeadm 1.37 cannot run: set KVORUM_KUBERNETES=1.34.`,
)
  .addOption(new Option("--only <part>", "run one part").choices(Object.keys(PARTS)))
  .addOption(keepOption())
  .parse()
  .opts();

const verdicts = new Verdicts();
await verdicts.conclude(async () => {
  await startKubeadmNetwork();
  // Both parts mostly wait for their kubelets, so they run at the same time.
  await Promise.all((only ? [only] : Object.keys(PARTS)).map(runPart));
  if (!keep) await down();
});

function runPart(name: string): Promise<void> {
  const nodes: KubeadmNode[] = [];
  return verdicts.part(name, (part) =>
    PARTS[name](part, nodes).catch(async (error: unknown) => {
      for (const node of nodes) console.log(await node.logs());
      throw error;
    }),
  );
}
