import { ANNOTATIONS } from "#/operator/types/names.ts";
import type { JsonObject } from "#/test/support/fake-kube/json-object.ts";
import type { Simulation } from "./simulation.ts";
import { RESOURCES, type Resource } from "./stored-objects.ts";

/**
 * Metadata that identifies an object, or records when and how often the object was written. These fields differ between
 * runs, so the comparison ignores them.
 */
const IGNORED_METADATA = ["uid", "resourceVersion", "generation", "creationTimestamp", "managedFields"];

/** Returns the final state of a simulation as normalized lines, so that two runs can be compared. */
export function endState({ objects, members, environment, objectNamesByUid }: Simulation): readonly string[] {
  const placeholders = new Map<string, string>();
  const lines: string[] = [];
  for (const [uid, object] of objectNamesByUid) {
    placeholders.set(uid, `<${object}>`);
    // The name of a final backup contains this short form of the UID.
    placeholders.set(uid.replaceAll("-", "").slice(0, 8), `<${object}, short>`);
  }
  for (const kind of Object.keys(RESOURCES) as Resource[]) {
    for (const { metadata, ...content } of objects.list(kind)) {
      const { name } = metadata;
      if (kind === "statefulSets") placeholders.set(templateHashOf(content), `<template of ${name}>`);
      const compared = Object.entries(metadata).filter(([field]) => !IGNORED_METADATA.includes(field));
      lines.push(JSON.stringify({ [`${kind}/${name}`]: { ...content, metadata: Object.fromEntries(compared) } }));
    }
  }
  for (const [clusterUid, raft] of members.rafts) {
    for (const { id, peerUrl } of raft.members) placeholders.set(id, `<member at ${peerUrl}>`);
    const ordered = raft.members.toSorted((a, b) => (a.peerUrl < b.peerUrl ? -1 : 1));
    const rows = ordered.map(
      ({ id, isLearner }) => `${id}${id === raft.leader ? " (leader)" : ""}${isLearner ? " (learner)" : ""}`,
    );
    lines.push(`cluster ${clusterUid}: ${rows.join(", ")}; ${String(raft.membersCreated)} members created`);
  }
  for (const [claimUid, { memberId }] of members.disks) lines.push(`disk ${claimUid}: ${memberId ?? "empty"}`);
  lines.push(
    `stored: ${[...environment.jobs.stores.snapshots.keys()].join(", ")}; ${String(environment.jobs.snapshotsUploaded)} snapshots uploaded`,
  );
  lines.push(`${String(environment.podsCreated)} pods created`);
  return lines.map((line) => normalize(line, placeholders)).toSorted();
}

function templateHashOf(content: JsonObject): string {
  const { template } = content["spec"] as {
    readonly template: { readonly metadata: { readonly annotations: Record<string, string> } };
  };
  return template.metadata.annotations[ANNOTATIONS.templateHash] ?? "";
}

/** Returns the lines that occur in only one of two final states, in diff format. */
export function differences(expected: readonly string[], actual: readonly string[]): readonly string[] {
  return [
    ...expected.filter((line) => !actual.includes(line)).map((line) => `- ${line}`),
    ...actual.filter((line) => !expected.includes(line)).map((line) => `+ ${line}`),
  ];
}

/**
 * Masks the digest in the names of recovery objects. This must run first, because the digest may contain a member's
 * short ID.
 */
function maskRecoveryDigest(text: string): string {
  return text.replaceAll(/-(recovery|replaced)-[0-9a-f]{8}-/g, "-$1-<id>-");
}

function normalize(line: string, placeholders: ReadonlyMap<string, string>): string {
  // Match only whole IDs, because a random UID may contain the digits of a member's ID.
  const ids = [...placeholders.keys()].toSorted((a, b) => b.length - a.length).map((id) => RegExp.escape(id));
  const pattern = new RegExp(`(?<![0-9a-f])(?:${ids.join("|")})(?![0-9a-f])`, "g");
  const replace = (input) => input.replaceAll(pattern, (id) => maskRecoveryDigest(placeholders.get(id)));
  // Replace twice, because a placeholder may itself contain the UID of another object.
  const text = replace(replace(maskRecoveryDigest(line)));
  return (
    text
      .replaceAll(/\d{4}-\d\d-\d\dT[\d:.]+Z/g, "<time>")
      // After an in-place restore, the incarnation in this annotation contains the UID of the restore.
      .replaceAll(/"kvorum\.io\/template-source":"[^"]*"/g, '"kvorum.io/template-source":""')
      .replaceAll(/10\.0\.\d+\.\d+/g, "<address>")
      .replaceAll(/"(ca\.crt|tls\.crt|tls\.key|since|kvorum\.io\/authority-digest)":"[^"]*"/g, '"$1":""')
      .replaceAll(/"(raftTerm|observedGeneration)":\d+/g, '"$1":0')
  );
}
