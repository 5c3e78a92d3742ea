import { hexId } from "../../../lib/base/ids.ts";
import type { MemberIdentity } from "../bootstrap/bootstrap.ts";
import { parseIdField, permitFromJson, permitJson, type Permit } from "./permit.ts";

/** The format version that this release writes. A higher one means that a newer release wrote the file. */
const FORMAT_VERSION = 1;

/**
 * The owner file of a volume for which a permit was accepted, but whose member has not yet communicated with any peer.
 * A new permit may replace the accepted one.
 */
export interface GrantedOwner {
  readonly state: "granted";
  readonly permit: Permit;
  /**
   * The previous member, which ran on this volume until its WAL was lost. Only a member with a different ID may use the
   * volume again. The name matches the field in `owner.json`.
   */
  readonly before?: MemberIdentity | undefined;
}

/**
 * The owner file of a volume whose member has written its WAL and may have communicated with peers. The member restarts
 * without a permit. If the WAL is missing, the member is considered lost.
 */
export interface StartedOwner {
  readonly state: "started";
  readonly permit: Permit;
  readonly member: MemberIdentity;
}

/**
 * The contents of `owner.json`. It records which pod may use a volume's data, and whether the member has ever started.
 * It includes the permit, which is the operator's single-use permission for that pod to start a member on the volume.
 */
export type OwnerFile = GrantedOwner | StartedOwner;

/** Serializes an owner file as indented JSON. */
export function formatOwnerFile(owner: OwnerFile): string {
  const { state, permit } = owner;
  const memberFields =
    owner.state === "started" ? memberJson(owner.member) : owner.before && { before: memberJson(owner.before) };
  return `${JSON.stringify({ format: FORMAT_VERSION, state, ...memberFields, permit: permitJson(permit) }, undefined, 2)}\n`;
}

/** Parses an owner file. Throws a SyntaxError that describes the problem if it is invalid. */
export function parseOwnerFile(text: string): OwnerFile {
  const file = requireObject(JSON.parse(text), "it");
  const { format, state } = file;
  if (typeof format !== "number") throw new SyntaxError("the format field is missing or invalid");
  if (format > FORMAT_VERSION) {
    throw new SyntaxError(
      `it has format ${String(format)}, written by a newer release; this release supports format ${String(FORMAT_VERSION)}`,
    );
  }
  const permit = permitFromJson(file["permit"]);
  const { before } = file;
  if (state === "granted") {
    return { state, permit, ...(before !== undefined && { before: parseMember(requireObject(before, "before")) }) };
  }
  if (state !== "started") throw new SyntaxError(`unknown state ${JSON.stringify(state)}`);
  return { state, permit, member: parseMember(file) };
}

function memberJson({ selfId, clusterId }: MemberIdentity): Readonly<Record<string, string>> {
  return { memberId: hexId(selfId), etcdClusterId: hexId(clusterId) };
}

function parseMember(fields: Readonly<Record<string, unknown>>): MemberIdentity {
  return { selfId: parseIdField(fields, "memberId"), clusterId: parseIdField(fields, "etcdClusterId") };
}

function requireObject(value: unknown, description: string): Readonly<Record<string, unknown>> {
  if (typeof value !== "object" || value === null) throw new SyntaxError(`${description} is not a JSON object`);
  return value as Readonly<Record<string, unknown>>;
}
