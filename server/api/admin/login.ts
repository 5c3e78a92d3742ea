import { DomainError } from "../../base/domain-error.ts";
import type { Node } from "../../node/node.ts";
import type { PasswordHasher } from "../../ports/password-hasher.ts";
import type { AuthenticateRequest, AuthenticateResponse } from "../../proto/gen/rpc_pb.js";
import type { CallContext } from "../../rpc/service.ts";
import { Code, RpcError } from "../../rpc/status.ts";
import type { Access } from "../access.ts";
import { consistencyLevels, awaitConsistency } from "../consistency-levels.ts";
import { writeAs } from "../write.ts";

/**
 * The maximum number of attempts. A login is retried if users or roles changed while the password was being verified.
 */
const MAX_ATTEMPTS = 10;

export interface LoginOptions {
  readonly node: Node;
  readonly access: Access;
  readonly hasher: PasswordHasher;
  /** Generates the random part of a simple token. */
  readonly newTokenPrefix: () => string;
}

/**
 * Handles the Authenticate RPC: verifies a password and issues a token. The password never enters the Raft log. The
 * login is proposed without it, so that every member records the token if simple tokens are in use. A login is valid
 * only if users and roles have not changed since the password was verified (etcd etcdserver/v3_server.go).
 */
export async function login(
  options: LoginOptions,
  { name, password }: AuthenticateRequest,
  call: CallContext,
): Promise<AuthenticateResponse> {
  const { node, access } = options;
  await awaitConsistency(node, consistencyLevels["/etcdserverpb.Auth/Authenticate"], call);
  for (let attempt = 0; attempt < MAX_ATTEMPTS; attempt++) {
    const revision = await verifyPassword(options, name, password, call);
    checkCanIssueTokens(access);
    const simpleToken = access.tokens.kind === "simple" ? options.newTokenPrefix() : "";
    // A login needs no credentials, because the client's existing token may have become invalid.
    const command = { authenticate: { name, simpleToken } };
    const response = await writeAs<AuthenticateResponse>(node, undefined, call, command);
    if (revision !== node.machine.auth.revision) continue;
    const { tokens } = access;
    if (tokens.kind === "signed") response.token = await tokens.signer.sign({ username: name, revision });
    return response;
  }
  throw new DomainError("auth-old-revision");
}

/** Verifies a password, and returns the revision of the auth store at which it was correct. */
async function verifyPassword(
  { node, hasher }: LoginOptions,
  name: string,
  password: string,
  call: CallContext,
): Promise<number> {
  const { auth } = node.machine;
  const { revision } = auth;
  try {
    const hash = Buffer.from(auth.passwordHashOf(name)).toString("latin1");
    if (await hasher.matches(password, hash, () => !call.isCancelled)) return revision;
    throw new DomainError("auth-failed");
  } catch (error) {
    const isRefusal = error instanceof DomainError && error.fault !== "auth-not-enabled";
    if (isRefusal) node.logger.warn("invalid authentication was requested", { user: name, error: error.fault });
    throw error;
  }
}

function checkCanIssueTokens({ tokens }: Access): void {
  if (tokens.kind === "none") throw new DomainError("auth-failed");
  if (tokens.kind === "signed" && !tokens.signer.canSign) {
    throw new RpcError(Code.UNKNOWN, "auth: token signing attempted with verify-only key");
  }
}
