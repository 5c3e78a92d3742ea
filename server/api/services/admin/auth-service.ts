import { randomInt } from "node:crypto";
import { create } from "@bufbuild/protobuf";
import { tokenPrefix } from "../../../state/auth/simple-tokens.ts";
import type { Node } from "../../../member/assembly/node.ts";
import type { PasswordHasher } from "../../../lib/ports/password-hasher.ts";
import {
  AlarmType,
  AuthStatusResponseSchema,
  type Auth,
  type AuthStatusResponse,
} from "../../../lib/proto/gen/rpc_pb.js";
import type { ResponseMessage } from "../../../state/apply/outcome.ts";
import type { Command } from "../../../member/tasks/command.ts";
import type { CallContext, Implementation } from "../../../lib/rpc/service.ts";
import { Code, RpcError } from "../../../lib/rpc/status.ts";
import type { Access } from "../access.ts";
import { consistencyLevels, awaitConsistency } from "../consistency-levels.ts";
import { headerOf } from "../header.ts";
import { login } from "./login.ts";
import { refuseOnLearner } from "../refusals.ts";
import { write } from "../write.ts";

export interface AuthServiceOptions {
  readonly node: Node;
  readonly access: Access;
  readonly hasher: PasswordHasher;
}

/** The number of password bytes that bcrypt uses. etcd rejects longer passwords. */
const MAX_PASSWORD_BYTES = 72;

/**
 * etcd's Auth service: users, roles and logins. Nearly all requests go through the Raft log, and the caller's
 * permission is checked when the entry is applied. Authenticate is handled by `login`.
 */
export function authService({ node, access, hasher }: AuthServiceOptions): Implementation<typeof Auth> {
  const propose = <T extends ResponseMessage>(call: CallContext, command: Command): Promise<T> => {
    refuseOnLearner(node);
    return write<T>(node, access, call, command);
  };
  return {
    authEnable: (authEnable, call) => propose(call, { authEnable }),
    authDisable: (authDisable, call) => propose(call, { authDisable }),
    authStatus: (authStatus, call) =>
      node.machine.compatibility.authStatusNeedsRoot
        ? propose(call, { authStatus })
        : readAuthStatus(node, access, call),
    authenticate(request, call) {
      // `etcdctl defrag` logs in at the member that it defragments. At other times, a voter answers sooner.
      if (!node.machine.alarms.has(AlarmType.NOSPACE)) refuseOnLearner(node);
      return login({ node, access, hasher, newTokenPrefix: () => tokenPrefix(randomInt) }, request, call);
    },
    async userAdd({ name, options, password }, call) {
      refuseOnLearner(node);
      // Check the permission before hashing, because any client could otherwise trigger that expensive work. The
      // permission is checked again when the entry is applied.
      await access.requireAdmin(call);
      const hashedPassword = options?.noPassword ? "" : await hashPassword(hasher, password);
      return propose(call, { authUserAdd: { name, hashedPassword, ...(options && { options }) } });
    },
    userGet: (authUserGet, call) => propose(call, { authUserGet }),
    userList: (authUserList, call) => propose(call, { authUserList }),
    userDelete: (authUserDelete, call) => propose(call, { authUserDelete }),
    async userChangePassword({ name, password, hashedPassword: providedHash }, call) {
      refuseOnLearner(node);
      await access.requireAdmin(call);
      const hashedPassword = password === "" ? providedHash : await hashPassword(hasher, password);
      return propose(call, { authUserChangePassword: { name, hashedPassword } });
    },
    userGrantRole: (authUserGrantRole, call) => propose(call, { authUserGrantRole }),
    userRevokeRole: (authUserRevokeRole, call) => propose(call, { authUserRevokeRole }),
    roleAdd: (authRoleAdd, call) => propose(call, { authRoleAdd }),
    roleGet: (authRoleGet, call) => propose(call, { authRoleGet }),
    roleList: (authRoleList, call) => propose(call, { authRoleList }),
    roleDelete: (authRoleDelete, call) => propose(call, { authRoleDelete }),
    roleGrantPermission: (authRoleGrantPermission, call) => propose(call, { authRoleGrantPermission }),
    roleRevokePermission: (authRoleRevokePermission, call) => propose(call, { authRoleRevokePermission }),
  };
}

/** Returns the base64-encoded bcrypt hash of a password. The hash is written to the log instead of the password. */
async function hashPassword(hasher: PasswordHasher, password: string): Promise<string> {
  if (Buffer.byteLength(password) > MAX_PASSWORD_BYTES) {
    throw new RpcError(Code.UNKNOWN, `bcrypt: password length exceeds ${String(MAX_PASSWORD_BYTES)} bytes`);
  }
  return Buffer.from(await hasher.hash(password)).toString("base64");
}

/**
 * Returns the auth status to any caller, except one with an invalid token. It is served as a read, so that
 * unauthenticated clients cannot fill the log.
 */
async function readAuthStatus(node: Node, access: Access, call: CallContext): Promise<AuthStatusResponse> {
  refuseOnLearner(node);
  await awaitConsistency(
    node,
    consistencyLevels["/etcdserverpb.Auth/AuthStatus"](undefined, node.machine.compatibility),
    call,
  );
  await access.caller(call);
  const { isEnabled: enabled, revision } = node.machine.auth;
  return create(AuthStatusResponseSchema, { header: headerOf(node), enabled, authRevision: BigInt(revision) });
}
