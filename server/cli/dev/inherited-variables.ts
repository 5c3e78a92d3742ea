import { ALL_FLAGS } from "../../process/config/flags/options.ts";
import { flagVariableName } from "../../process/config/sources/environment.ts";

/** Matches the flags that set a member's identity, files, addresses, TLS or way of joining a cluster. */
const LAYOUT_FLAG =
  /^(name|data-dir|wal-dir|listen-.*|advertise-.*|initial-(advertise|cluster).*|discovery.*|force-new-cluster.*|.*(cert|key|ca|crl)-file|.*client-cert-auth|.*auto-tls|log-outputs|enable-log-rotation|audit-log-file)$/;

/**
 * Splits the user's environment into the variables that the members of `kvorum dev` inherit, and the names of those that
 * conflict with their layout. The latter are meant for another member, whose data or cluster these would otherwise use.
 */
export function inheritedVariables(environment: NodeJS.ProcessEnv): {
  readonly inherited: NodeJS.ProcessEnv;
  readonly ignored: readonly string[];
} {
  const flags = ALL_FLAGS.map(({ name }) => name).filter((name) => LAYOUT_FLAG.test(name));
  const conflicting = new Set([...flags, "config-file"].map(flagVariableName));
  return {
    inherited: Object.fromEntries(Object.entries(environment).filter(([name]) => !conflicting.has(name))),
    ignored: [...conflicting].filter((name) => environment[name]).toSorted(),
  };
}
