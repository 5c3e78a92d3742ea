import { randomBytes } from "node:crypto";
import type { Client } from "../../server/client/client.ts";
import { AUTH_TIMEOUT_MS } from "./authentication.ts";
import { resultOf, succeeded, type EtcdResult } from "./etcd-failure.ts";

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
  const tried = await resultOf(`logging in as ${name}`, auth.authenticate({ name, password }, OPTIONS));
  if (tried.ok) return succeeded(undefined);
  if (!/invalid user ID or password|authentication is not enabled/.test(tried.failure.message)) return tried;
  const set = await resultOf(`setting the password of ${name}`, auth.userChangePassword({ name, password }, OPTIONS));
  return set.ok ? succeeded(undefined) : set;
}
