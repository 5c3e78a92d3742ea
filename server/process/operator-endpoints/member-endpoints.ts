import { KVORUM_VERSION } from "../../lib/base/versions.ts";
import {
  parsePermit,
  parseSignedPermit,
  type Permit,
  type SignedPermit,
} from "../../member/data-dir/permits/permit.ts";
import { withoutKey } from "../../lib/ports/damage-error.ts";
import type { PeerHandler } from "../../consensus/transport/peer-http.ts";
import { versionJson } from "../../consensus/transport/peer-json.ts";
import { parseHoldRequest, type HoldRequest } from "./compaction-hold.ts";
import type { IdentityResponse } from "./phase.ts";
import { parsePromotionRequest, type PromotionRequest } from "./promotion-request.ts";
import {
  MAX_BODY_BYTES,
  httpHandler,
  type SimpleHandler,
  type SimpleRequest,
  type SimpleResponse,
} from "./http-handler.ts";

const IDENTITY_PATH = "/kvorum/v1/identity";
const PERMIT_PATH = "/kvorum/v1/permit";
const VERIFY_PATH = "/kvorum/v1/verify";
const PROMOTE_PATH = "/kvorum/v1/promote";
const ADMIT_PATH = "/kvorum/v1/admit";
const REPORT_PATH = "/kvorum/v1/report";
const COMPACTION_HOLD_PATH = "/kvorum/v1/compaction-hold";
const OPERATOR_PATHS: ReadonlySet<string> = new Set([
  IDENTITY_PATH,
  PERMIT_PATH,
  VERIFY_PATH,
  PROMOTE_PATH,
  ADMIT_PATH,
  REPORT_PATH,
  COMPACTION_HOLD_PATH,
]);
const MAX_REQUEST_ID_LENGTH = 128;

/**
 * The dependencies of the endpoints that an operator-managed member serves on its peer port. They report the pod's
 * identity, start a verification or a promotion, and accept a permit, which is the operator's signed permission to start a member on
 * this pod's volume.
 */
export interface MemberEndpoints {
  readonly identity: () => IdentityResponse;
  readonly etcdVersion: string;
  /** Checks that the operator signed a permit or a compaction hold. */
  readonly isSigned: (permit: SignedPermit) => boolean;
  /** Offers a permit to the member. Resolves with the reason if it is rejected, or with undefined if it is accepted. */
  readonly offer: (permit: Permit) => Promise<string | undefined>;
  /** Begins to verify all data, unless this request has done so before. Returns false if no member is running. */
  readonly verify: (request: string) => boolean;
  /** Begins to promote the volume's stopped member. Returns the reason if the request is rejected. */
  readonly promote: (request: PromotionRequest) => string | undefined;
  /** Ends the hold on the clients of this incarnation's data. Resolves with the reason if the request is rejected. */
  readonly admit: (clusterUid: string) => Promise<string | undefined>;
  /** Sets or ends the hold on automatic compaction. Returns the reason if the request is rejected. */
  readonly holdCompaction: (request: HoldRequest) => string | undefined;
  /** Replaces the operator's report, which the identity returns. */
  readonly keepReport: (report: string) => void;
}

/**
 * Creates the handler for the peer port. It always serves the operator's endpoints, and serves etcd's peer protocol
 * while a member is running.
 */
export function memberPeerHandler(
  handler: SimpleHandler,
  getRaftHandler: () => PeerHandler | undefined,
  onOperatorHost?: (host: string) => void,
): PeerHandler {
  const fallback = httpHandler(handler, (path) => path !== IDENTITY_PATH && OPERATOR_PATHS.has(path));
  return (request, response) => {
    const [path = ""] = (request.url ?? "").split("?");
    if (OPERATOR_PATHS.has(path)) onOperatorHost?.(request.socket.remoteAddress ?? "");
    return ((!OPERATOR_PATHS.has(path) && getRaftHandler()) || fallback)(request, response);
  };
}

/** Checks whether a path is one of the operator's endpoints. */
export function isOperatorPath(path: string): boolean {
  return OPERATOR_PATHS.has(path);
}

/** Creates the handler for the operator's endpoints. It also responds to peers while no member is running. */
export function memberEndpointHandler(endpoints: MemberEndpoints): SimpleHandler {
  return async (request) => {
    switch (request.path) {
      case IDENTITY_PATH:
        return checkMethod(request, "GET") ?? handleIdentity(endpoints, request);
      case PERMIT_PATH:
        return checkMethod(request, "POST") ?? handlePermit(endpoints, request);
      case VERIFY_PATH:
        return checkMethod(request, "POST") ?? handleVerify(endpoints, request);
      case PROMOTE_PATH:
        return checkMethod(request, "POST") ?? handlePromote(endpoints, request);
      case ADMIT_PATH:
        return checkMethod(request, "POST") ?? handleAdmit(endpoints, request);
      case REPORT_PATH:
        return checkMethod(request, "POST") ?? handleReport(endpoints, request);
      case COMPACTION_HOLD_PATH:
        return checkMethod(request, "POST") ?? handleCompactionHold(endpoints, request);
      case "/version":
        // Before peers use joint consensus, they check the version of every member, including a newly added member that
        // has not started yet.
        return jsonText(
          200,
          versionJson({
            etcdserver: endpoints.etcdVersion,
            etcdcluster: "not_decided",
            storage: "unknown",
            kvorum: KVORUM_VERSION,
            standby: true,
          }),
        );
      default:
        return {
          status: 503,
          headers: { "Content-Type": "text/plain; charset=utf-8", "X-Content-Type-Options": "nosniff" },
          body: `no member is running here: ${endpoints.identity().message ?? "the member is starting"}\n`,
        };
    }
  };
}

/** A caller without TLS has no certificate, so it does not get the names of damaged keys. */
function handleIdentity(endpoints: MemberEndpoints, { isEncrypted }: SimpleRequest): SimpleResponse {
  const identity = endpoints.identity();
  return json(200, isEncrypted ? identity : { ...identity, damage: identity.damage?.map(withoutKey) });
}

async function handlePermit({ isSigned, offer }: MemberEndpoints, { body }: SimpleRequest): Promise<SimpleResponse> {
  if (body === undefined) return errorResponse(413, `a permit must not exceed ${String(MAX_BODY_BYTES)} bytes`);
  const parsed = readSigned(body, isSigned, parsePermit);
  if ("refusal" in parsed) return errorResponse(parsed.status, parsed.refusal);
  const refusal = await offer(parsed.content);
  return refusal === undefined ? json(200, {}) : errorResponse(409, refusal);
}

function handleCompactionHold(endpoints: MemberEndpoints, { body = "" }: SimpleRequest): SimpleResponse {
  const parsed = readSigned(body, endpoints.isSigned, parseHoldRequest);
  if ("refusal" in parsed) return errorResponse(parsed.status, parsed.refusal);
  const refusal = endpoints.holdCompaction(parsed.content);
  return refusal === undefined ? json(200, {}) : errorResponse(409, refusal);
}

function handleVerify({ verify }: MemberEndpoints, { body = "" }: SimpleRequest): SimpleResponse {
  const request = readId(body, "request");
  if (request === undefined)
    return errorResponse(
      400,
      `the body must be {"request": ID}, with 1 to ${String(MAX_REQUEST_ID_LENGTH)} characters`,
    );
  return verify(request) ? json(200, {}) : errorResponse(409, "no member is running here");
}

function handlePromote({ promote }: MemberEndpoints, { body = "" }: SimpleRequest): SimpleResponse {
  try {
    const refusal = promote(parsePromotionRequest(body));
    return refusal === undefined ? json(200, {}) : errorResponse(409, refusal);
  } catch (error) {
    if (error instanceof SyntaxError) return errorResponse(400, error.message);
    throw error;
  }
}

async function handleAdmit({ admit }: MemberEndpoints, { body = "" }: SimpleRequest): Promise<SimpleResponse> {
  const clusterUid = readId(body, "clusterUid");
  if (clusterUid === undefined) return errorResponse(400, 'the body must be {"clusterUid": UID}');
  const refusal = await admit(clusterUid);
  return refusal === undefined ? json(200, {}) : errorResponse(409, refusal);
}

function handleReport({ keepReport }: MemberEndpoints, { body }: SimpleRequest): SimpleResponse {
  if (body === undefined) return errorResponse(413, `a report must not exceed ${String(MAX_BODY_BYTES)} bytes`);
  keepReport(body);
  return json(200, {});
}

function readId(body: string, field: string): string | undefined {
  try {
    const { [field]: id } = (JSON.parse(body) ?? {}) as Readonly<Record<string, unknown>>;
    return typeof id === "string" && id !== "" && id.length <= MAX_REQUEST_ID_LENGTH ? id : undefined;
  } catch {
    return undefined;
  }
}

type SignedResult<T> = { readonly content: T } | { readonly status: 400 | 403; readonly refusal: string };

/**
 * Parses a signed request. The signature is verified before the payload is parsed. A permit and a compaction hold each
 * require a field that the other lacks, so neither passes for the other.
 */
function readSigned<T>(
  body: string,
  isSigned: MemberEndpoints["isSigned"],
  parse: (text: string) => T,
): SignedResult<T> {
  try {
    const signed = parseSignedPermit(body);
    if (!isSigned(signed)) {
      return {
        status: 403,
        refusal: "invalid permit signature: it does not match the payload and --permit-public-key",
      };
    }
    return { content: parse(Buffer.from(signed.payload).toString("utf8")) };
  } catch (error) {
    if (error instanceof SyntaxError) return { status: 400, refusal: error.message };
    throw error;
  }
}

function checkMethod({ method }: SimpleRequest, allowed: string): SimpleResponse | undefined {
  if (method === allowed) return undefined;
  const response = errorResponse(405, `method ${method} is not allowed: use ${allowed}`);
  return { ...response, headers: { ...response.headers, Allow: allowed } };
}

function errorResponse(status: number, error: string): SimpleResponse {
  return json(status, { error });
}

function json(status: number, body: object): SimpleResponse {
  return jsonText(status, `${JSON.stringify(body)}\n`);
}

function jsonText(status: number, body: string): SimpleResponse {
  return { status, headers: { "Content-Type": "application/json" }, body };
}
