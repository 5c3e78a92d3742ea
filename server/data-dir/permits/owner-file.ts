import { hexId } from "../../base/ids.ts";
import type { MemberIdentity } from "../bootstrap/bootstrap.ts";
import { parseHexId, permitFromJson, permitJson, type Permit } from "./permit.ts";

/** What we write; a higher number means that a newer release wrote it. */
const FORMAT_VERSION = 1;

/** A permit was taken, and nobody has heard of the member yet: a new permit may take its place. */
export interface GrantedOwner {
  readonly state: "granted";
  readonly permit: Permit;
  /** The member that ran in this volume until its log was lost: the volume takes part as another one, or not at all. */
  readonly before?: MemberIdentity | undefined;
}

/** The member's log is on disk and others may have heard of it: it goes on without a permit, or is lost. */
export interface StartedOwner {
  readonly state: "started";
  readonly permit: Permit;
  readonly member: MemberIdentity;
}

/** Whose a volume is, beside the member's data: who may use them, and whether they have ever counted. */
export type OwnerFile = GrantedOwner | StartedOwner;

/** The text of the file: JSON, for people too. */
export function formatOwnerFile(owner: OwnerFile): string {
  const { state, permit } = owner;
  const memberFields =
    owner.state === "started" ? memberJson(owner.member) : owner.before && { before: memberJson(owner.before) };
  return `${JSON.stringify({ format: FORMAT_VERSION, state, ...memberFields, permit: permitJson(permit) }, undefined, 2)}\n`;
}

/** The inverse; throws a SyntaxError that says what is wrong with the file. */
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
  return { selfId: parseHexId(fields, "memberId"), clusterId: parseHexId(fields, "etcdClusterId") };
}

function requireObject(value: unknown, description: string): Readonly<Record<string, unknown>> {
  if (typeof value !== "object" || value === null) throw new SyntaxError(`${description} is not a JSON object`);
  return value as Readonly<Record<string, unknown>>;
}
