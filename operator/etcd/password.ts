import { randomBytes } from "node:crypto";
import type { Client } from "../../server/client/client.ts";
import { AUTH_TIMEOUT_MS } from "./authentication.ts";
import { toEtcdResult, succeeded, type EtcdResult } from "./etcd-failure.ts";

const OPTIONS = { timeoutMs: AUTH_TIMEOUT_MS } as const;

/** 192 random bits, in characters that no configuration file minds. */
export function newPassword(): string {
  return randomBytes(24).toString("hex");
}

/**
 * Gives a user that password unless it has it already: a change ends the user's tokens. While authentication is off there is no
 * way to ask, and there are no tokens.
 */
export async function ensurePassword({ auth }: Client, name: string, password: string): Promise<EtcdResult<void>> {
  const login = await toEtcdResult(`logging in as ${name}`, auth.authenticate({ name, password }, OPTIONS));
  if (login.ok) return succeeded(undefined);
  if (!/invalid user ID or password|authentication is not enabled/.test(login.failure.message)) return login;
  const changed = await toEtcdResult(
    `setting the password of ${name}`,
    auth.userChangePassword({ name, password }, OPTIONS),
  );
  return changed.ok ? succeeded(undefined) : changed;
}
