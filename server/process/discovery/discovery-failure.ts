import { BootstrapError } from "../../member/data-dir/bootstrap/bootstrap.ts";

/** The advice that applies to most discovery failures. */
const NEW_TOKEN_ADVICE = "do not reuse a discovery token; register the cluster size under a new token";

/**
 * Creates the error for a discovery failure that a retry cannot fix. The message is etcd's text, followed by advice.
 */
export function discoveryFailure(reason: string, advice = NEW_TOKEN_ADVICE): BootstrapError {
  return new BootstrapError(`failed to join discovery cluster (${reason}): ${advice}`);
}
