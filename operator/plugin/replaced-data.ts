import { shellQuote } from "../../server/cli/io/shell-quote.ts";
import type { EtcdCluster } from "../types/cluster/etcd-cluster.ts";
import { findCondition } from "../types/condition.ts";
import type { Session } from "./session.ts";

/** A verified snapshot of data that a command has replaced. */
export interface SavedData {
  readonly backup: string;
  readonly revision: number;
}

/** Returns the lines with which a command ends: where the replaced data is, and the command that brings it back. */
export function wayBack(session: Session, cluster: string, { backup, revision }: SavedData, into?: string): string {
  // A copy that is only read keeps its history, which shows the order of the writes.
  const target = into === undefined ? "--in-place" : `--into ${into} --no-bump-revision`;
  const purpose = into === undefined ? "To bring it back" : "To read it in a new cluster";
  return [
    `The EtcdBackup ${backup} has the replaced data, up to revision ${String(revision)}. ${purpose}, run:`,
    `  kubectl kvorum restore ${cluster} --backup ${backup} ${target} ${sessionFlags(session)}`,
  ].join("\n");
}

/** Returns the flags that make another command use this session's kubeconfig, identity, context and namespace. */
function sessionFlags({ kubectlFlags, context, namespace }: Session): string {
  const others = kubectlFlags.filter((flag) => !flag.startsWith("--context="));
  const flags = [...others, ...(context === undefined ? [] : ["--context", context]), "-n", namespace];
  return flags.map((flag) => shellQuote(flag)).join(" ");
}

/** Says what new data in a primary means for its standby. Returns no line for a cluster without one. */
export function standbyConsequence({ context }: Session, { spec, status }: EtcdCluster): readonly string[] {
  if (!spec.partner || status?.partner?.role === "Standby") return [];
  const { name, namespace } = spec.partner;
  const contexts = `--context STANDBY_CONTEXT --partner-context ${shellQuote(context ?? "CONTEXT")}`;
  return [
    `The standby ${name} keeps the previous data, and does not follow the new data. ` +
      `It protects nothing until you run "kubectl kvorum rejoin ${name} -n ${namespace} ${contexts}".`,
  ];
}

/** Prints what a person still has to do after the replacement of a cluster's data. */
export function printAftermath(session: Session, cluster: EtcdCluster): void {
  const kept = findCondition(cluster.status?.conditions, "VolumesKept");
  for (const line of [...(kept ? [kept.message] : []), ...standbyConsequence(session, cluster)])
    session.printNote(line);
}
