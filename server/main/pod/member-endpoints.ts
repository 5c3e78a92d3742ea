import { KVORUM_VERSION } from "../../base/versions.ts";
import { parsePermit, parseSignedPermit, type Permit, type SignedPermit } from "../../volume/permit.ts";
import type { PeerHandler } from "../../transport/peer-http.ts";
import { versionJson } from "../../transport/peer-json.ts";
import type { IdentityAnswer } from "./phase.ts";
import {
  MAX_SMALL_BYTES,
  httpHandler,
  type SmallAnswer,
  type SmallRequest,
  type SmallResponse,
} from "./http-handler.ts";

const IDENTITY_PATH = "/kvorum/v1/identity";
const PERMIT_PATH = "/kvorum/v1/permit";

/**
 * What an operator-managed member needs to serve the operator's two endpoints on its peer port: one reports the pod's
 * identity, and the other accepts a permit to start.
 */
export interface MemberEndpoints {
  readonly identity: () => IdentityAnswer;
  readonly etcdVersion: string;
  /** Whether the operator has signed it. */
  readonly isSigned: (permit: SignedPermit) => boolean;
  /** Takes a permit; resolves with the reason if it does not. */
  readonly offer: (permit: Permit) => Promise<string | undefined>;
}

/** Serves the operator's two endpoints always, and the peers, by etcd's protocol, while a member runs. */
export function memberPeerHandler(answer: SmallAnswer, raft: () => PeerHandler | undefined): PeerHandler {
  const small = httpHandler(answer, (path) => path === PERMIT_PATH);
  return (request, response) => {
    const [path = ""] = (request.url ?? "").split("?");
    const isOperators = path === IDENTITY_PATH || path === PERMIT_PATH;
    return ((!isOperators && raft()) || small)(request, response);
  };
}

/** The operator's endpoints, and what peers are told while no member runs. */
export function memberAnswer(endpoints: MemberEndpoints): SmallAnswer {
  return async (request) => {
    switch (request.path) {
      case IDENTITY_PATH:
        return refusalOfMethod(request, "GET") ?? json(200, endpoints.identity());
      case PERMIT_PATH:
        return refusalOfMethod(request, "POST") ?? takePermit(endpoints, request);
      case "/version":
        // The others ask before they use a joint configuration, also for a member that they have just added.
        return jsonText(
          200,
          versionJson({
            etcdserver: endpoints.etcdVersion,
            etcdcluster: "not_decided",
            storage: "unknown",
            kvorum: KVORUM_VERSION,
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

async function takePermit({ isSigned, offer }: MemberEndpoints, { body }: SmallRequest): Promise<SmallResponse> {
  if (body === undefined) return refuse(413, `a permit must not exceed ${String(MAX_SMALL_BYTES)} bytes`);
  const permit = readPermit(body, isSigned);
  if ("refusal" in permit) return refuse(permit.status, permit.refusal);
  const refusal = await offer(permit.permit);
  return refusal === undefined ? json(200, {}) : refuse(409, refusal);
}

type ReadPermit = { readonly permit: Permit } | { readonly status: 400 | 403; readonly refusal: string };

/** Nothing in a permit is looked at before its signature. */
function readPermit(body: string, isSigned: MemberEndpoints["isSigned"]): ReadPermit {
  try {
    const signed = parseSignedPermit(body);
    if (!isSigned(signed)) {
      return {
        status: 403,
        refusal: "invalid permit signature: it does not match the payload and --permit-public-key",
      };
    }
    return { permit: parsePermit(Buffer.from(signed.payload).toString("utf8")) };
  } catch (error) {
    if (error instanceof SyntaxError) return { status: 400, refusal: error.message };
    throw error;
  }
}

function refusalOfMethod({ method }: SmallRequest, wanted: string): SmallResponse | undefined {
  if (method === wanted) return undefined;
  const refusal = refuse(405, `method ${method} is not allowed: use ${wanted}`);
  return { ...refusal, headers: { ...refusal.headers, Allow: wanted } };
}

function refuse(status: number, error: string): SmallResponse {
  return json(status, { error });
}

function json(status: number, body: object): SmallResponse {
  return jsonText(status, `${JSON.stringify(body)}\n`);
}

function jsonText(status: number, body: string): SmallResponse {
  return { status, headers: { "Content-Type": "application/json" }, body };
}
