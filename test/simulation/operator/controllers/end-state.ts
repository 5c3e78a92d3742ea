import { ANNOTATIONS } from "../../../../operator/types/names.ts";
import type { JsonObject } from "../../../support/fake-kube/json-object.ts";
import type { Simulation } from "./simulation.ts";
import { RESOURCES, type Resource } from "./stored-objects.ts";

/** Which object it is, and when and how often it was written: no two courses of events have that in common. */
const IGNORED_METADATA = ["uid", "resourceVersion", "generation", "creationTimestamp", "managedFields"];

/** Where everything has come to, line by line, in a form in which two courses of events can be compared. */
export function endState({ objects, members, environment, objectNamesByUid }: Simulation): readonly string[] {
  const names = new Map<string, string>();
  const lines: string[] = [];
  for (const [uid, object] of objectNamesByUid) {
    names.set(uid, `<${object}>`);
    // As in the name of a last backup.
    names.set(uid.replaceAll("-", "").slice(0, 8), `<${object}, short>`);
  }
  for (const kind of Object.keys(RESOURCES) as Resource[]) {
    for (const { metadata, ...content } of objects.list(kind)) {
      const { name } = metadata;
      if (kind === "statefulSets") names.set(templateHashOf(content), `<template of ${name}>`);
      const compared = Object.entries(metadata).filter(([field]) => !IGNORED_METADATA.includes(field));
      lines.push(JSON.stringify({ [`${kind}/${name}`]: { ...content, metadata: Object.fromEntries(compared) } }));
    }
  }
  for (const [clusterUid, raft] of members.rafts) {
    for (const { id, peerUrl } of raft.members) names.set(id, `<member at ${peerUrl}>`);
    const ordered = raft.members.toSorted((a, b) => (a.peerUrl < b.peerUrl ? -1 : 1));
    const rows = ordered.map(
      ({ id, isLearner }) => `${id}${id === raft.leader ? " leads" : ""}${isLearner ? " learns" : ""}`,
    );
    lines.push(`cluster ${clusterUid}: ${rows.join(", ")}; ${String(raft.membersCreated)} members ever`);
  }
  for (const [claimUid, { memberId }] of members.disks) lines.push(`disk ${claimUid}: ${memberId ?? "empty"}`);
  lines.push(
    `stored: ${[...environment.jobs.stored].join(", ")}; ${String(environment.jobs.snapshotsUploaded)} snapshots ever`,
  );
  lines.push(`${String(environment.podsCreated)} pods ever`);
  return lines.map((line) => normalize(line, names)).toSorted();
}

function templateHashOf(content: JsonObject): string {
  const { template } = content["spec"] as {
    readonly template: { readonly metadata: { readonly annotations: Record<string, string> } };
  };
  return template.metadata.annotations[ANNOTATIONS.templateHash] ?? "";
}

/** What is only in one of two ends, in short. */
export function differences(expected: readonly string[], actual: readonly string[]): readonly string[] {
  return [
    ...expected.filter((line) => !actual.includes(line)).map((line) => `- ${line}`),
    ...actual.filter((line) => !expected.includes(line)).map((line) => `+ ${line}`),
  ];
}

/** It goes first: the short id of a member may occur in it. */
function maskRecoveryDigest(text: string): string {
  return text.replaceAll(/-recovery-[0-9a-f]{8}-/g, "-recovery-<id>-");
}

function normalize(line: string, names: ReadonlyMap<string, string>): string {
  let text = maskRecoveryDigest(line);
  // Twice: a name may have the UID of another object in it.
  for (const [id, name] of [...names, ...names]) text = text.replaceAll(id, maskRecoveryDigest(name));
  return (
    text
      .replaceAll(/\d{4}-\d\d-\d\dT[\d:.]+Z/g, "<time>")
      // The life of after a restore in place has the UID of the restore in it.
      .replaceAll(/"kvorum\.io\/template-source":"[^"]*"/g, '"kvorum.io/template-source":""')
      .replaceAll(/10\.0\.\d+\.\d+/g, "<address>")
      .replaceAll(/"(ca\.crt|tls\.crt|tls\.key|since|kvorum\.io\/authority-digest)":"[^"]*"/g, '"$1":""')
      .replaceAll(/"(raftTerm|observedGeneration)":\d+/g, '"$1":0')
  );
}
