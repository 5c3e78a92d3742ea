import { create } from "@bufbuild/protobuf";
import { simpleToken, tokenIndex } from "../../../state/auth/simple-tokens.ts";
import { must } from "../../../lib/base/assert.ts";
import { DomainError } from "../../../lib/base/domain-error.ts";
import type { Node } from "../../../member/assembly/node.ts";
import type { PasswordHasher } from "../../../lib/ports/password-hasher.ts";
import {
  AuthenticateResponseSchema,
  type AuthenticateRequest,
  type AuthenticateResponse,
} from "../../../lib/proto/gen/rpc_pb.js";
import type { CallContext } from "../../../lib/rpc/service.ts";
import { Code, RpcError } from "../../../lib/rpc/status.ts";
import type { Access } from "../access.ts";
import { consistencyLevels, awaitConsistency } from "../consistency-levels.ts";
import { headerOf } from "../header.ts";
import { writeAs } from "../write.ts";

/**
 * The maximum number of attempts. A login is retried if users or roles changed while the password was being verified,
 * or if another entry came between its two.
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
  if (node.isHaltedAlone) return logInLocally(options, name, password, call);
  await awaitConsistency(node, consistencyLevels["/etcdserverpb.Auth/Authenticate"], call);
  for (let attempt = 0; attempt < MAX_ATTEMPTS; attempt++) {
    const revision = await verifyPassword(options, name, password, call);
    checkCanIssueTokens(access);
    const prefix = access.tokens.kind === "simple" ? options.newTokenPrefix() : "";
    const response = await proposeLogin(node, { name, simpleToken: prefix }, call);
    if (!response || revision !== node.machine.auth.revision) continue;
    const { tokens } = access;
    if (tokens.kind === "signed") response.token = await tokens.signer.sign({ username: name, revision });
    return response;
  }
  throw new DomainError("auth-old-revision");
}

/**
 * Proposes a login, and returns undefined if etcd would not know its token.
 *
 * etcd records a simple token under the index before its entry, and waits only for that index when a client presents
 * it. Beside an etcd, the entry is therefore proposed twice in one batch. Every kind of member then knows the first
 * entry's token, and an etcd that lags waits for that batch instead of refusing the client.
 */
async function proposeLogin(
  node: Node,
  authenticate: { readonly name: string; readonly simpleToken: string },
  call: CallContext,
): Promise<AuthenticateResponse | undefined> {
  // A login needs no credentials, because the client's existing token may have become invalid.
  const propose = () => writeAs<AuthenticateResponse>(node, undefined, call, { authenticate });
  if (authenticate.simpleToken === "" || !node.logins.hasEtcdPeer) return propose();
  const [first, second] = await Promise.all([propose(), propose()]);
  return tokenIndex(second.token) === must(tokenIndex(first.token)) + 1 ? first : undefined;
}

/** Lets an administrator save the snapshot of a sole voter that has no log. No member can change its users any more. */
async function logInLocally(
  options: LoginOptions,
  name: string,
  password: string,
  call: CallContext,
): Promise<AuthenticateResponse> {
  const { node, access } = options;
  const revision = await verifyPassword(options, name, password, call);
  checkCanIssueTokens(access);
  const { tokens } = access;
  const token =
    tokens.kind === "signed"
      ? await tokens.signer.sign({ username: name, revision })
      : simpleToken(options.newTokenPrefix(), node.raftStatus.appliedIndex);
  if (tokens.kind === "simple") node.logins.add(name, token);
  return create(AuthenticateResponseSchema, { header: headerOf(node), token });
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
