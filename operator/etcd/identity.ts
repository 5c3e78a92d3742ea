import type { CompactionHold } from "../types/cluster/compaction-hold.ts";
import type { FaultReport } from "../types/cluster/fault-report.ts";
import { MEMBER_PROGRESS, type ProgressReport } from "../types/cluster/member-progress.ts";
import type { OperatorReport, ReceivedReport } from "../types/cluster/operator-report.ts";
import type { HexId } from "../types/hex-id.ts";
import {
  PROMOTION_STATES,
  type LastEntry,
  type MemberSpace,
  type PeerCheck,
  type PolicyReport,
  type PromotionReport,
  type SiteReport,
} from "../types/cluster/running-member.ts";
import { connectionErrorMessage } from "./connection-error-message.ts";
import { parseFaultReport } from "./parse-fault-report.ts";
import { parseOperatorReport } from "./parse-operator-report.ts";
import { peerRequest, type PeerRequest } from "./peer-request.ts";
import type { SignedPermit } from "./permit.ts";
import { PARTNER_STATUS } from "../types/cluster-spec/partner-schema.ts";

/**
 * The request timeout. It is longer than the kernel needs to detect that an address is unreachable. Otherwise the error
 * for a dead node would alternate between a timeout and a missing route.
 */
const TIMEOUT_MS = 4000;

const PHASES = ["Waiting", "Starting", "Running"] as const;
/**
 * The states in which a process can find the volume of its pod. `Empty`: the volume is new. `Granted`: the process
 * accepted a permit, but has sent no Raft message since. `Owned`: the data belongs to this pod. `Lost`: a member ran on
 * the volume, and its data is gone. `Foreign`: the data belongs to another cluster or pod.
 */
const VOLUME_STATES = ["Empty", "Granted", "Owned", "Lost", "Foreign"] as const;

/**
 * The state that a pod's process reports about itself and its volume, even while it waits for a permit. A permit is the
 * operator's signed permission for the pod to start a member.
 */
export interface Identity extends FaultReport, ProgressReport {
  readonly podName: string;
  readonly podUid: string;
  readonly clusterUid: string;
  readonly phase: (typeof PHASES)[number];
  readonly volume: (typeof VOLUME_STATES)[number];
  readonly memberId?: HexId;
  readonly etcdClusterId?: HexId;
  /** For a Foreign volume whose member could be adopted, the cluster that the volume belongs to. */
  readonly formerClusterUid?: string;
  readonly message?: string;
  /** The number of plaintext client connections on a port that accepts both TLS and plaintext. */
  readonly plainConnections?: number;
  readonly dataFormat?: number;
  readonly lastEntry?: LastEntry;
  readonly space?: MemberSpace;
  readonly site?: SiteReport;
  readonly operatorReport?: ReceivedReport;
  readonly compactionHold?: CompactionHold;
  readonly promotion?: PromotionReport;
  readonly policy?: PolicyReport;
  readonly holdsClients?: true;
  readonly holdsUntilJump?: true;
  readonly peerChecks?: readonly PeerCheck[];
}

/** The result of an identity request. `Unreachable` also covers a response that is not from a Kvorum member. */
export type IdentityResult =
  | { readonly kind: "Identity"; readonly identity: Identity }
  | { readonly kind: "Unreachable"; readonly message: string };

/** Requests a pod's identity. `peerUrl` is the URL of its peer port by IP address, such as `http://10.0.0.7:2380`. */
export async function fetchIdentity(peerUrl: string, sendRequest: PeerRequest = peerRequest): Promise<IdentityResult> {
  const url = `${peerUrl}/kvorum/v1/identity`;
  try {
    const { status, text } = await sendRequest(url, { timeoutMs: TIMEOUT_MS });
    if (!isSuccess(status)) return unreachable(url, statusText(status));
    const identity = parseIdentity(text);
    return identity ? { kind: "Identity", identity } : unreachable(url, "the response is not a member identity");
  } catch (error) {
    return { kind: "Unreachable", message: connectionErrorMessage(url, error) };
  }
}

/**
 * The result of sending a permit or a request to a pod. After `Unreachable`, it may still have arrived. The pod's
 * identity shows whether it did.
 */
export type DeliveryResult =
  | { readonly kind: "Accepted" }
  | { readonly kind: "Refused"; readonly message: string }
  | { readonly kind: "Unreachable"; readonly message: string };

/** Sends a permit to a pod. */
export function sendPermit(
  peerUrl: string,
  permit: SignedPermit,
  sendRequest: PeerRequest = peerRequest,
): Promise<DeliveryResult> {
  return post(`${peerUrl}/kvorum/v1/permit`, permit, sendRequest);
}

/** Asks a running member to verify all its data. Its identity reports the result under the ID `request`. */
export function requestVerification(
  peerUrl: string,
  request: string,
  sendRequest: PeerRequest,
): Promise<DeliveryResult> {
  return post(`${peerUrl}/kvorum/v1/verify`, { request }, sendRequest);
}

/** Asks a waiting pod to prepare its volume for a failover in place. Its identity reports the result. */
export function requestPromotion(peerUrl: string, request: object, sendRequest: PeerRequest): Promise<DeliveryResult> {
  return post(`${peerUrl}/kvorum/v1/promote`, request, sendRequest);
}

/** Ends a member's hold on the clients of this incarnation's restored data. */
export function requestAdmission(
  peerUrl: string,
  clusterUid: string,
  sendRequest: PeerRequest,
): Promise<DeliveryResult> {
  return post(`${peerUrl}/kvorum/v1/admit`, { clusterUid }, sendRequest);
}

/** Leaves a report with a pod, whose identity returns it to the partner's operator. */
export function sendOperatorReport(
  peerUrl: string,
  report: OperatorReport,
  sendRequest: PeerRequest,
): Promise<DeliveryResult> {
  return post(`${peerUrl}/kvorum/v1/report`, report, sendRequest);
}

/** Sends a signed `CompactionHold` to a running member. */
export function sendCompactionHold(
  peerUrl: string,
  hold: SignedPermit,
  sendRequest: PeerRequest,
): Promise<DeliveryResult> {
  return post(`${peerUrl}/kvorum/v1/compaction-hold`, hold, sendRequest);
}

async function post(url: string, body: object, sendRequest: PeerRequest): Promise<DeliveryResult> {
  try {
    const { status, text } = await sendRequest(url, { body: JSON.stringify(body), timeoutMs: TIMEOUT_MS });
    if (isSuccess(status)) return { kind: "Accepted" };
    if (status >= 500) return unreachable(url, statusText(status));
    return { kind: "Refused", message: parseErrorMessage(text) ?? statusText(status) };
  } catch (error) {
    return { kind: "Unreachable", message: connectionErrorMessage(url, error) };
  }
}

function unreachable(url: string, reason: string): { readonly kind: "Unreachable"; readonly message: string } {
  return { kind: "Unreachable", message: `${url}: ${reason}` };
}

function isSuccess(status: number): boolean {
  return status >= 200 && status < 300;
}

function statusText(status: number): string {
  return status >= 300 && status < 400 ? `unexpected redirect, status ${String(status)}` : `status ${String(status)}`;
}

function parseIdentity(text: string): Identity | undefined {
  const fields = parseJsonObject(text);
  const {
    podName,
    podUid,
    clusterUid,
    phase,
    volume,
    memberId,
    etcdClusterId,
    formerClusterUid,
    message,
    plainConnections,
    dataFormat,
    lastEntry,
    space,
    policy,
    peerChecks,
  } = fields;
  const hasRequiredFields = [podName, podUid, clusterUid].every((field) => typeof field === "string");
  if (!hasRequiredFields || !isOneOf(PHASES, phase) || !isOneOf(VOLUME_STATES, volume)) return undefined;
  const site = parseSiteReport(fields.site);
  return {
    podName: String(podName),
    podUid: String(podUid),
    clusterUid: String(clusterUid),
    phase,
    volume,
    ...(typeof memberId === "string" && { memberId }),
    ...(typeof etcdClusterId === "string" && { etcdClusterId }),
    ...(typeof formerClusterUid === "string" && { formerClusterUid }),
    ...(typeof message === "string" && { message }),
    ...(Number.isSafeInteger(plainConnections) && { plainConnections: Number(plainConnections) }),
    ...(Number.isSafeInteger(dataFormat) && { dataFormat: Number(dataFormat) }),
    ...(isLastEntry(lastEntry) && { lastEntry }),
    ...(isMemberSpace(space) && { space }),
    ...(typeof policy === "object" && policy !== null && { policy: parsePolicyReport(policy) }),
    ...(Array.isArray(peerChecks) && { peerChecks: peerChecks.filter(isPeerCheck) }),
    ...(site && { site }),
    ...(fields.holdsClients === true && { holdsClients: true }),
    ...(fields.holdsUntilJump === true && { holdsUntilJump: true }),
    ...(isPromotionReport(fields.promotion) && { promotion: fields.promotion }),
    ...parseKeptReport(fields.operatorReport),
    ...parseCompactionHold(fields),
    ...parseProgressReport(fields),
    ...parseFaultReport(fields),
  };
}

function parseCompactionHold(fields: ReturnType<typeof parseJsonObject>): Pick<Identity, "compactionHold"> {
  const { podUid, etcdClusterId, compactionHold } = fields;
  const { sequence, revision, partnerRevision } = (compactionHold ?? {}) as Readonly<Record<string, unknown>>;
  if (typeof etcdClusterId !== "string" || !Number.isSafeInteger(sequence)) return {};
  const held = {
    ...(Number.isSafeInteger(revision) && { revision: Number(revision) }),
    ...(Number.isSafeInteger(partnerRevision) && { partnerRevision: Number(partnerRevision) }),
  };
  return { compactionHold: { podUid: String(podUid), etcdClusterId, sequence: Number(sequence), ...held } };
}

function parseKeptReport(value: unknown): Pick<Identity, "operatorReport"> {
  const { text, ageMs } = (value ?? {}) as { readonly text?: unknown; readonly ageMs?: unknown };
  const operatorReport = typeof text === "string" && parseOperatorReport(parseJsonObject(text), ageMs);
  return operatorReport ? { operatorReport } : {};
}

function parseProgressReport(fields: Readonly<Partial<Record<keyof ProgressReport, unknown>>>): ProgressReport {
  const { progress, task, appliedIndex } = fields;
  const { step, doneBytes, totalBytes } = (task ?? {}) as Readonly<Record<string, unknown>>;
  const bytes = {
    ...(Number.isSafeInteger(doneBytes) && { doneBytes: Number(doneBytes) }),
    ...(Number.isSafeInteger(totalBytes) && { totalBytes: Number(totalBytes) }),
  };
  return {
    ...(Number.isSafeInteger(progress) && { progress: Number(progress) }),
    ...(Number.isSafeInteger(appliedIndex) && { appliedIndex: Number(appliedIndex) }),
    ...(isOneOf(MEMBER_PROGRESS.properties.step.enum, step) && { task: { step, ...bytes } }),
  };
}

function isLastEntry(value: unknown): value is LastEntry {
  const { index, term } = (value ?? {}) as Partial<Record<keyof LastEntry, unknown>>;
  return Number.isSafeInteger(index) && Number.isSafeInteger(term);
}

function parsePolicyReport(report: Readonly<Partial<Record<keyof PolicyReport, unknown>>>): PolicyReport {
  const { checksum, error, committedBytes, lacksCompaction } = report;
  return {
    ...(typeof checksum === "string" && { checksum }),
    ...(typeof error === "string" && { error }),
    ...(typeof committedBytes === "number" && { committedBytes }),
    ...(typeof lacksCompaction === "boolean" && { lacksCompaction }),
  };
}

function parseSiteReport(value: unknown): SiteReport | undefined {
  const {
    role,
    switchovers,
    peerNames,
    autoCompaction,
    members = [],
    removed = [],
    authRevision,
    compactionHash,
  } = (value ?? {}) as Partial<SiteReport>;
  if (!isOneOf(PARTNER_STATUS.properties.role.enum, role) || !Number.isSafeInteger(switchovers)) return undefined;
  const hasLists = Array.isArray(peerNames) && Array.isArray(members) && Array.isArray(removed);
  if (!hasLists || typeof autoCompaction !== "string") return undefined;
  return {
    role,
    switchovers: Number(switchovers),
    peerNames,
    autoCompaction,
    members,
    removed,
    ...(Number.isSafeInteger(authRevision) && { authRevision: Number(authRevision) }),
    ...(typeof compactionHash?.range === "string" && { compactionHash }),
  };
}

function isPromotionReport(value: unknown): value is PromotionReport {
  const { state, error = "", revision = 0, lackedRevisions = 0 } = (value ?? {}) as Partial<PromotionReport>;
  return (
    isOneOf(PROMOTION_STATES, state) &&
    typeof error === "string" &&
    [revision, lackedRevisions].every(Number.isSafeInteger)
  );
}

function isPeerCheck(value: unknown): value is PeerCheck {
  const { url, error = "" } = (value ?? {}) as Partial<PeerCheck>;
  return typeof url === "string" && typeof error === "string";
}

function isMemberSpace(value: unknown): value is MemberSpace {
  const space = (value ?? {}) as Partial<MemberSpace>;
  const flags = [space.isMemoryFull, space.isDefragmenting, space.hasDefragmentationFailed];
  const counts = [space.keys, space.oldRevisions, space.indexBytes, space.indexLimitBytes];
  return counts.every(Number.isFinite) && flags.every((flag) => typeof flag === "boolean");
}

function parseErrorMessage(text: string): string | undefined {
  const { error } = parseJsonObject(text);
  return typeof error === "string" ? error : undefined;
}

function parseJsonObject(text: string): Readonly<Partial<Record<keyof Identity | "error", unknown>>> {
  try {
    const value: unknown = JSON.parse(text);
    return typeof value === "object" && value !== null ? value : {};
  } catch {
    return {};
  }
}

function isOneOf<T extends string>(values: readonly T[], value: unknown): value is T {
  return values.some((known) => known === value);
}
