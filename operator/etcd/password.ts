import { randomBytes } from "node:crypto";
import type { Client } from "../../server/client/client.ts";
import { AUTH_TIMEOUT_MS } from "./authentication.ts";
import { toEtcdResult, succeeded, type EtcdResult } from "./etcd-failure.ts";

const OPTIONS = { timeoutMs: AUTH_TIMEOUT_MS } as const;

/** Generates a password of 192 random bits, in hex so that it needs no escaping in any configuration file. */
export function newPassword(): string {
  return randomBytes(24).toString("hex");
}

/**
 * Sets a user's password unless the user already has it, because a change invalidates the user's tokens. While
 * authentication is disabled, the password cannot be checked and there are no tokens, so it is always set. Without
 * `mayChange`, it only reports whether the password is known to differ.
 */
export async function ensurePassword(
  { auth }: Client,
  name: string,
  password: string,
  mayChange = true,
): Promise<EtcdResult<"Differs" | undefined>> {
  const login = await toEtcdResult(`logging in as ${name}`, auth.authenticate({ name, password }, OPTIONS));
  if (login.ok) return succeeded(undefined);
  if (!/invalid user ID or password|authentication is not enabled/.test(login.failure.message)) return login;
  if (!mayChange)
    return succeeded(login.failure.message.includes("invalid user ID or password") ? "Differs" : undefined);
  const changed = await toEtcdResult(
    `setting the password of ${name}`,
    auth.userChangePassword({ name, password }, OPTIONS),
  );
  return changed.ok ? succeeded(undefined) : changed;
}
