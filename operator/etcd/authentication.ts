import type { Client } from "../../server/client/client.ts";
import { ROOT_USER } from "../types/user/user-names.ts";
import { toEtcdResult, succeeded, type EtcdResult } from "./etcd-failure.ts";

/** All of it goes through the log, also what only asks. */
export const AUTH_TIMEOUT_MS = 5000;

/** The role that may do everything has the name of the user that has to have it. */
const ROOT = ROOT_USER;

/** Whether authentication is on. */
export async function isAuthEnabled(client: Client): Promise<EtcdResult<boolean>> {
  const call = client.auth.authStatus({}, { timeoutMs: AUTH_TIMEOUT_MS });
  const result = await toEtcdResult("reading the authentication status", call);
  return result.ok ? succeeded(result.value.enabled) : result;
}

/**
 * Makes the user root, gives it its role and turns authentication on, in this order: whoever dies between two of them is
 * followed by one who begins anew. A root that is there keeps its password.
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

/** Turns it off; users and roles stay for the next time. */
export async function disableAuth({ auth }: Client): Promise<EtcdResult<void>> {
  const result = await toEtcdResult("disabling authentication", auth.authDisable({}, { timeoutMs: AUTH_TIMEOUT_MS }));
  return result.ok ? succeeded(undefined) : result;
}
