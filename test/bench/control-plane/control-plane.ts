import type { Command } from "commander";
import { KUBERNETES_MINOR, kubernetesBinary } from "#/tools/kubernetes/binaries.ts";
import type { Verdicts } from "#/test/support/harness/verdicts.ts";
import { compare } from "../shared/comparison.ts";
import { formatNumber } from "../shared/table.ts";
import { CONTROL_PLANE_LAYOUT } from "./layout.ts";
import { readOptions } from "./options.ts";
import { KUBEADM_FLAGS, runRound } from "./run-round.ts";

/** Runs `npm run bench -- control-plane`. */
export async function controlPlane(command: Command, verdicts: Verdicts): Promise<void> {
  const options = readOptions(command);
  const { sizes, members, quietSeconds, compactEverySeconds } = options;
  // A download or a build must not count toward the first server's start.
  kubernetesBinary("kube-apiserver");
  await compare(verdicts, {
    ...options,
    title: "A Kubernetes control plane",
    client: `Kubernetes ${KUBERNETES_MINOR} with its controller manager and scheduler`,
    workload: [
      [
        "Store",
        `${members === 1 ? "One member" : `${String(members)} members`} with mutual TLS and \`${KUBEADM_FLAGS.join(" ")}\``,
      ],
      [
        "Cluster",
        `${formatNumber(sizes.nodes)} simulated nodes, ${formatNumber(sizes.pods)} pods and a rollout of ${formatNumber(sizes.rollout)}`,
      ],
      ["Times", `A compaction every ${String(compactEverySeconds)} s, and a quiet end of ${String(quietSeconds)} s`],
      ["Method", "Figures are medians of the rounds. The range of the rounds' ratios is in parentheses"],
    ],
    layout: CONTROL_PLANE_LAYOUT,
    runs: [{ name: "control plane", run: (server) => runRound(options, server, verdicts) }],
  });
}
