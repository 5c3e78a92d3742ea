import { goJsonString, parseIdJson } from "../../lib/base/id-json.ts";
import type { PeerHashKv, PeerVersion, RemoteMember } from "../../lib/ports/network.ts";

/**
 * Encodes and decodes the JSON of the peer port. It matches what Go's encoding/json produces for etcd's types, with IDs
 * as decimal 64-bit numbers.
 */

/** Encodes the response of /members: the members sorted by ID, followed by a newline. */
export function membersJson(members: readonly RemoteMember[]): string {
  const ascending = members.toSorted((a, b) => (a.id < b.id ? -1 : 1));
  return `[${ascending.map(memberJson).join(",")}]\n`;
}

function memberJson({ id, peerUrls, isLearner, name, clientUrls }: RemoteMember): string {
  const fields = [`"id":${String(id)}`, `"peerURLs":${stringArrayJson(peerUrls)}`];
  if (isLearner) fields.push(`"isLearner":true`);
  if (name !== "") fields.push(`"name":${goJsonString(name)}`);
  if (clientUrls.length > 0) fields.push(`"clientURLs":${stringArrayJson(clientUrls)}`);
  return `{${fields.join(",")}}`;
}

function stringArrayJson(values: readonly string[]): string {
  return `[${values.map(goJsonString).join(",")}]`;
}

/** Parses the response of /members. Throws a SyntaxError if it is malformed. */
export function parseMembers(text: string): readonly RemoteMember[] {
  const members = parseIdJson(text);
  if (!Array.isArray(members)) throw new SyntaxError("the response is not a member list");
  return members.map((value: unknown) => {
    const member = requireObject(value);
    const { id, name, isLearner } = member;
    if (typeof id !== "bigint" || id <= 0n) throw new SyntaxError("a member has no ID");
    return {
      id,
      name: typeof name === "string" ? name : "",
      peerUrls: parseStringArray(member["peerURLs"]),
      clientUrls: parseStringArray(member["clientURLs"]),
      isLearner: isLearner === true,
    };
  });
}

/** Encodes the response of /version. Kvorum's own fields come last, and etcd ignores them. */
export function versionJson({ etcdserver, etcdcluster, storage, kvorum, standby }: PeerVersion): string {
  return JSON.stringify({ etcdserver, etcdcluster, storage, kvorum, standby });
}

/** Parses the response of /version. Throws a SyntaxError if it is malformed. */
export function parseVersion(text: string): PeerVersion {
  const { etcdserver, etcdcluster, storage, kvorum, standby } = requireObject(JSON.parse(text));
  if (typeof etcdserver !== "string") throw new SyntaxError("the response is not a version");
  return {
    etcdserver,
    etcdcluster: typeof etcdcluster === "string" ? etcdcluster : "not_decided",
    storage: typeof storage === "string" ? storage : "unknown",
    ...(typeof kvorum === "string" && { kvorum }),
    ...(standby === true && { standby }),
  };
}

/** Encodes a HashKV response. Fields with the value zero are omitted. */
export function hashKvJson({ revision, hash, compactRevision, hashRevision }: PeerHashKv): string {
  return JSON.stringify({
    header: revision === 0 ? {} : { revision },
    ...(hash !== 0 && { hash }),
    ...(compactRevision !== 0 && { compact_revision: compactRevision }),
    ...(hashRevision !== 0 && { hash_revision: hashRevision }),
  });
}

/** Parses a HashKV response. Throws a SyntaxError if it is malformed. */
export function parseHashKv(text: string): PeerHashKv {
  const response = requireObject(JSON.parse(text));
  return {
    revision: parseCounter(requireObject(response["header"] ?? {})["revision"]),
    hash: parseCounter(response["hash"]),
    compactRevision: parseCounter(response["compact_revision"]),
    hashRevision: parseCounter(response["hash_revision"]),
  };
}

/** Returns the revision for which a hash is requested. 0 means the current revision. */
export function parseHashKvRequest(text: string): number {
  return parseCounter(requireObject(JSON.parse(text))["revision"]);
}

function requireObject(value: unknown): Readonly<Record<string, unknown>> {
  if (typeof value !== "object" || value === null) throw new SyntaxError("the JSON value is not an object");
  return value as Readonly<Record<string, unknown>>;
}

function parseStringArray(value: unknown): readonly string[] {
  return Array.isArray(value) ? value.filter((item): item is string => typeof item === "string") : [];
}

function parseCounter(value: unknown): number {
  if (value === undefined) return 0;
  if (!Number.isSafeInteger(value)) throw new SyntaxError("a counter is not an integer");
  return value as number;
}
