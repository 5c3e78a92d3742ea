import { hexId, type ClusterId, type NodeId } from "../../../lib/base/ids.ts";
import type { InitialMember } from "../bootstrap/bootstrap.ts";

/**
 * The action that a permit allows:
 *
 * - New: bootstrap an empty cluster.
 * - Join: join a cluster as a learner that has been added to it.
 * - Restore: bootstrap a cluster from restored data.
 * - Adopt: continue as the member that an earlier EtcdCluster of the same name left behind.
 */
export type PermitMode = "New" | "Join" | "Restore" | "Adopt";

/**
 * The operator's single-use permission for one pod to start a member on a volume that holds no member of the pod's
 * cluster yet. The operator signs the permit's JSON, and the pod stores the permit in `owner.json` on the volume.
 */
export type Permit = BasePermit<"New"> | BasePermit<"Restore"> | JoinPermit | AdoptPermit;

/** A permit to join a given cluster under a given member ID. */
export interface JoinPermit extends BasePermit<"Join"> {
  readonly memberId: NodeId;
  readonly etcdClusterId: ClusterId;
}

/** A permit that transfers the volume and its member to this EtcdCluster. */
export interface AdoptPermit extends BasePermit<"Adopt"> {
  readonly memberId: NodeId;
  readonly etcdClusterId: ClusterId;
  /** The UID of the EtcdCluster that owned the volume before the adoption. */
  readonly formerClusterUid: string;
}

interface BasePermit<Mode extends PermitMode> {
  readonly mode: Mode;
  readonly clusterUid: string;
  readonly podName: string;
  readonly podUid: string;
  readonly initialCluster: readonly InitialMember[];
  readonly token: string;
  /** An RFC 3339 timestamp. It also distinguishes permits that are otherwise identical. */
  readonly issuedAt: string;
  /**
   * When the member of a Restore permit refuses its clients, until the operator has corrected the users in the data. The
   * owner file then loses this field.
   */
  readonly holdsClients?: "Always" | "WithAuth" | undefined;
}

/** A permit with the signature over its payload. On the wire, both fields are base64-encoded. */
export interface SignedPermit {
  readonly payload: Uint8Array;
  readonly signature: Uint8Array;
}

/** Parses the signed envelope. Throws a SyntaxError that describes the problem if it is invalid. */
export function parseSignedPermit(text: string): SignedPermit {
  const envelope = requireObject(parseJson(text, "the body"), "the body");
  return {
    payload: Buffer.from(requireString(envelope, "payload"), "base64"),
    signature: Buffer.from(requireString(envelope, "signature"), "base64"),
  };
}

/** Parses the payload. Throws a SyntaxError that describes the problem if it is invalid. */
export function parsePermit(text: string): Permit {
  return permitFromJson(parseJson(text, "the permit"));
}

/** Converts a JSON value to a permit. Throws a SyntaxError that describes the problem if it is invalid. */
export function permitFromJson(value: unknown): Permit {
  const permit = requireObject(value, "the permit");
  const common = {
    clusterUid: requireString(permit, "clusterUid"),
    podName: requireString(permit, "podName"),
    podUid: requireString(permit, "podUid"),
    initialCluster: parseInitialMembers(permit["initialCluster"]),
    token: requireString(permit, "token"),
    issuedAt: requireTimestamp(permit, "issuedAt"),
  };
  const mode = permit["mode"];
  switch (mode) {
    case "New":
      return { ...common, mode };
    case "Restore":
      return { ...common, mode, ...parseHold(permit["holdsClients"]) };
    case "Join":
      return {
        ...common,
        mode,
        memberId: parseIdField(permit, "memberId"),
        etcdClusterId: parseIdField(permit, "etcdClusterId"),
      };
    case "Adopt":
      return {
        ...common,
        mode,
        memberId: parseIdField(permit, "memberId"),
        etcdClusterId: parseIdField(permit, "etcdClusterId"),
        formerClusterUid: requireString(permit, "formerClusterUid"),
      };
    default:
      throw new SyntaxError(`the permit's mode is ${JSON.stringify(mode)}: it must be New, Join, Restore or Adopt`);
  }
}

/** Converts a permit to a JSON value, with the fields in a fixed order. */
export function permitJson(permit: Permit): Readonly<Record<string, unknown>> {
  const { clusterUid, podName, podUid, mode, initialCluster, token, issuedAt, holdsClients } = permit;
  return {
    clusterUid,
    podName,
    podUid,
    mode,
    ...("memberId" in permit && { memberId: hexId(permit.memberId), etcdClusterId: hexId(permit.etcdClusterId) }),
    ...(permit.mode === "Adopt" && { formerClusterUid: permit.formerClusterUid }),
    initialCluster: initialCluster.map(({ name, peerUrls }) => ({ name, peerUrls: [...peerUrls] })),
    token,
    issuedAt,
    ...(holdsClients && { holdsClients }),
  };
}

/** Checks whether two permits are identical. */
export function isSamePermit(a: Permit, b: Permit): boolean {
  return JSON.stringify(permitJson(a)) === JSON.stringify(permitJson(b));
}

/**
 * Parses a 64-bit ID in a field of a JSON object. IDs are lower-case hexadecimal without 0x, as everywhere outside
 * gRPC.
 */
export function parseIdField(fields: Readonly<Record<string, unknown>>, field: string): bigint {
  const text = fields[field];
  if (typeof text === "string" && /^[0-9a-f]{1,16}$/.test(text) && !/^0+$/.test(text)) return BigInt(`0x${text}`);
  throw new SyntaxError(`${field} is ${JSON.stringify(text)}: it must be a 64-bit ID in lower-case hex`);
}

function parseHold(holdsClients: unknown): Pick<Permit, "holdsClients"> {
  if (holdsClients === undefined) return {};
  if (holdsClients === "Always" || holdsClients === "WithAuth") return { holdsClients };
  throw new SyntaxError(`holdsClients is ${JSON.stringify(holdsClients)}: it must be Always or WithAuth`);
}

function parseInitialMembers(value: unknown): readonly InitialMember[] {
  if (!Array.isArray(value) || value.length === 0) {
    throw new SyntaxError("initialCluster must be a list of members with name and peerUrls");
  }
  return value.map((entry: unknown) => {
    const { name, peerUrls } = requireObject(entry, "a member of initialCluster");
    if (
      typeof name !== "string" ||
      !Array.isArray(peerUrls) ||
      peerUrls.length === 0 ||
      !peerUrls.every(isNonEmptyString)
    ) {
      throw new SyntaxError("a member of initialCluster must have a name and a list of peerUrls");
    }
    return { name, peerUrls };
  });
}

function isNonEmptyString(value: unknown): value is string {
  return typeof value === "string" && value !== "";
}

function requireTimestamp(fields: Readonly<Record<string, unknown>>, field: string): string {
  const text = requireString(fields, field);
  if (Number.isNaN(Date.parse(text)))
    throw new SyntaxError(`${field} is ${JSON.stringify(text)}: it must be a timestamp`);
  return text;
}

function requireString(fields: Readonly<Record<string, unknown>>, field: string): string {
  const text = fields[field];
  if (isNonEmptyString(text)) return text;
  throw new SyntaxError(`${field} is missing or is not a string`);
}

function requireObject(value: unknown, description: string): Readonly<Record<string, unknown>> {
  if (typeof value === "object" && value !== null && !Array.isArray(value)) return value as Record<string, unknown>;
  throw new SyntaxError(`${description} is not a JSON object`);
}

function parseJson(text: string, description: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    throw new SyntaxError(`${description} is not JSON`);
  }
}
