import { BootstrapError } from "../data-dir/bootstrap/bootstrap.ts";

/** What to do about most of them. */
const NEW_TOKEN_ADVICE = "do not reuse a discovery token; register the cluster size under a new token";

/** A discovery service cannot help this member, however often it is asked: in etcd's words, with what to do. */
export function discoveryFailure(reason: string, advice = NEW_TOKEN_ADVICE): BootstrapError {
  return new BootstrapError(`failed to join discovery cluster (${reason}): ${advice}`);
}
