import { Command } from "commander";
import { countOption } from "../shared/numbers.ts";
import * as shared from "../shared/options.ts";
import { checkedSizes, type Sizes } from "./sizes.ts";

const DESCRIPTION = `Runs a real kube-apiserver, controller manager and scheduler on etcd 3.7 and Kvorum in alternation, with mutual TLS, kubeadm's
flags for the store and simulated nodes. After the start, it creates the nodes and pods, rolls out a new version, restarts the API server,
deletes a namespace and ends with a quiet time. KVORUM_KUBERNETES selects the minor version of Kubernetes.

A failed store call or a wrong final state fails the run. The target is in test/bench/control-plane/layout.ts.
A short trial: --nodes 5 --pods 30 --quiet 10 --rounds 1 --out none`;

interface Values extends Pick<Options, "members" | "rounds" | "maxRepeats">, shared.ComparisonValues {
  readonly only?: shared.Side;
  readonly nodes: number;
  readonly pods: number;
  readonly rollout?: number;
  readonly quiet: number;
  readonly compactEvery: number;
}

export interface Options extends shared.ComparisonOptions {
  readonly sizes: Sizes;
  readonly members: number;
  readonly quietSeconds: number;
  readonly compactEverySeconds: number;
  readonly rounds: number;
  readonly maxRepeats: number;
  readonly fileName: string;
}

/** Declares the subcommand and its options. */
export function controlPlaneCommand(): Command {
  return new Command("control-plane")
    .summary("a real Kubernetes control plane, beside etcd 3.7")
    .description(DESCRIPTION)
    .addOption(countOption("--nodes <n>", "simulated nodes", 100))
    .addOption(countOption("--pods <n>", "pods to create", 1000))
    .addOption(countOption("--rollout <n>", "how many of them are replaced, and later deleted (default: 3 in 10)"))
    .addOption(countOption("--quiet <n>", "seconds of the quiet end", 60))
    .addOption(countOption("--members <n>", "members of the store", 1))
    .addOption(countOption("--compact-every <n>", "seconds between the API server's compactions", 20))
    .addOption(shared.roundsOption(3))
    .addOption(shared.MAX_REPEATS)
    .addOption(shared.ONLY_SIDE)
    .addOption(shared.SERVER)
    .addOption(shared.FLAGS)
    .addOption(shared.ALSO)
    .addOption(shared.OUT);
}

export function readOptions(command: Command): Options {
  const values = command.opts<Values>();
  const { members, only } = values;
  const membersPart = members === 1 ? [] : [`members-${String(members)}`];
  return {
    ...values,
    sizes: checkedSizes(values),
    quietSeconds: values.quiet,
    compactEverySeconds: values.compactEvery,
    fileName: ["control-plane", ...membersPart, ...(only ? [only] : [])].join("-"),
    contenders: shared.sideContenders(values, only),
  };
}
