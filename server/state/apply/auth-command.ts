import type { InternalRaftRequest } from "../../lib/proto/gen/raft_internal_pb.js";

/** The fields of a log entry that hold requests to the auth store. */
const FIELDS = [
  "authenticate",
  "authEnable",
  "authDisable",
  "authStatus",
  "authUserAdd",
  "authUserDelete",
  "authUserGet",
  "authUserChangePassword",
  "authUserGrantRole",
  "authUserRevokeRole",
  "authUserList",
  "authRoleAdd",
  "authRoleDelete",
  "authRoleGet",
  "authRoleGrantPermission",
  "authRoleRevokePermission",
  "authRoleList",
] as const satisfies readonly (keyof InternalRaftRequest)[];
type Field = (typeof FIELDS)[number];

/** A request to the auth store, tagged with the name of its field in the log entry. */
export type AuthCommand = {
  readonly [F in Field]: { readonly name: F; readonly request: NonNullable<InternalRaftRequest[F]> };
}[Field];

/** Returns the entry's request to the auth store, or undefined if it has none. */
export function authCommandOf(entry: InternalRaftRequest): AuthCommand | undefined {
  for (const name of FIELDS) {
    const request = entry[name];
    if (request) return { name, request } as AuthCommand;
  }
  return undefined;
}
