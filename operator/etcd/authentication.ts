import type { Client } from "../../server/client/client.ts";
import { ROOT_USER } from "../types/user/user-names.ts";
import { toEtcdResult, succeeded, type EtcdResult } from "./etcd-failure.ts";

/** The timeout of auth requests. All of them go through the Raft log, including reads. */
export const AUTH_TIMEOUT_MS = 5000;

/** The timeout of those that make the member hash a password, which takes seconds under a low CPU limit. */
export const PASSWORD_TIMEOUT_MS = 30_000;

/** The name of both the user root and the role root, which grants full access. */
const ROOT = ROOT_USER;

/** Checks whether authentication is enabled. */
export async function isAuthEnabled(client: Client): Promise<EtcdResult<boolean>> {
  const call = client.auth.authStatus({}, { timeoutMs: AUTH_TIMEOUT_MS });
  const result = await toEtcdResult("reading the authentication status", call);
  return result.ok ? succeeded(result.value.enabled) : result;
}

/**
 * Creates the user root, grants it the role root and enables authentication, in this order. If the operator crashes
 * between two steps, the next attempt can start over. An existing user root keeps its password.
 */
export async function enableAuth({ auth }: Client): Promise<EtcdResult<void>> {
  const options = { timeoutMs: AUTH_TIMEOUT_MS };
  const created = await toEtcdResult(
    "creating user root",
    auth.userAdd({ name: ROOT, options: { noPassword: true } }, options),
  );
  if (!created.ok && created.failure.kind !== "Conflict") return created;
  const granted = await toEtcdResult(
    "granting user root the role root",
    auth.userGrantRole({ user: ROOT, role: ROOT }, options),
  );
  if (!granted.ok) return granted;
  const enabled = await toEtcdResult("enabling authentication", auth.authEnable({}, options));
  return enabled.ok ? succeeded(undefined) : enabled;
}

/** Disables authentication. Users and roles are kept, and apply again when it is re-enabled. */
export async function disableAuth({ auth }: Client): Promise<EtcdResult<void>> {
  const result = await toEtcdResult("disabling authentication", auth.authDisable({}, { timeoutMs: AUTH_TIMEOUT_MS }));
  return result.ok ? succeeded(undefined) : result;
}
