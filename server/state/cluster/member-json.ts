import { goJsonString, parseIdJson } from "../../lib/base/id-json.ts";
import type { NodeId } from "../../lib/base/ids.ts";
import type { DowngradeInfo, Member } from "./member.ts";

/** The parsed context of a configuration change. It describes a member, or the promotion of an existing learner. */
export interface MemberContext {
  readonly member: Member;
  readonly isPromote: boolean;
  /**
   * The IDs of the voters at the time the change was proposed. The change is rejected if the voters differ when it is
   * applied. Undefined if the change does not list them. The name is that of the JSON field.
   */
  readonly among: readonly NodeId[] | undefined;
  /** The number of the switchover that the change performs, if it is one. */
  readonly switchover?: number;
}

interface MemberJson {
  readonly id?: bigint;
  readonly peerURLs?: readonly string[] | null;
  readonly isLearner?: boolean;
  readonly name?: string;
  readonly clientURLs?: readonly string[] | null;
  readonly replaces?: bigint;
  readonly isLeaving?: boolean;
  readonly isStandby?: boolean;
  readonly isPromote?: boolean;
  readonly switchover?: bigint;
  readonly among?: readonly bigint[];
}

interface DowngradeJson {
  readonly "target-version"?: string;
  readonly enabled?: boolean;
}

/**
 * Encodes a member as etcd's encoding/json does. The result is the row value in the `members` bucket, and the context
 * of a change. It must be byte-identical to etcd's, because every bootstrapping member writes the same entries
 * independently. `replaces`, `isLeaving` and `isStandby` are specific to Kvorum and come last.
 */
export function memberJson(member: Member): string {
  const { id, peerUrls, isLearner, name, clientUrls, replaces, isLeaving, isStandby } = member;
  const fields = [`"id":${id}`, `"peerURLs":${jsonStringArray(peerUrls)}`];
  if (isLearner) fields.push(`"isLearner":true`);
  if (name !== "") fields.push(`"name":${goJsonString(name)}`);
  if (clientUrls.length > 0) fields.push(`"clientURLs":${jsonStringArray(clientUrls)}`);
  if (replaces !== undefined) fields.push(`"replaces":${replaces}`);
  if (isLeaving) fields.push(`"isLeaving":true`);
  if (isStandby) fields.push(`"isStandby":true`);
  return `{${fields.join(",")}}`;
}

/** Returns the context with which etcd promotes a learner to a voter. */
export function promoteJson(id: NodeId): string {
  return `{"id":${id},"peerURLs":null,"isPromote":true}`;
}

/** Parses the output of `memberJson` or `promoteJson`. */
export function parseMemberContext(text: string): MemberContext {
  const json = parseIdJson(text) as MemberJson;
  const member = {
    id: json.id ?? 0n,
    peerUrls: json.peerURLs ?? [],
    isLearner: json.isLearner ?? false,
    name: json.name ?? "",
    clientUrls: json.clientURLs ?? [],
    replaces: json.replaces,
    ...(json.isLeaving && { isLeaving: true as const }),
    ...(json.isStandby && { isStandby: true as const }),
  };
  const switchover = json.switchover === undefined ? {} : { switchover: Number(json.switchover) };
  return { member, isPromote: json.isPromote ?? false, among: json.among, ...switchover };
}

/** Encodes the `downgrade` row of the `cluster` bucket. */
export function downgradeJson({ targetVersion, isEnabled }: DowngradeInfo): string {
  return `{"target-version":${goJsonString(targetVersion)},"enabled":${isEnabled}}`;
}

/** The inverse of `downgradeJson`. */
export function parseDowngrade(text: string): DowngradeInfo {
  const json = parseIdJson(text) as DowngradeJson;
  return { targetVersion: json["target-version"] ?? "", isEnabled: json.enabled ?? false };
}

function jsonStringArray(texts: readonly string[]): string {
  return `[${texts.map(goJsonString).join(",")}]`;
}
