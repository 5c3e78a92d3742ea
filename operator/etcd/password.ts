import { randomBytes } from "node:crypto";
import type { Client } from "../../server/client/client.ts";
import { PASSWORD_TIMEOUT_MS } from "./authentication.ts";
import { toEtcdResult, succeeded, type EtcdFailure, type EtcdResult } from "./etcd-failure.ts";

const OPTIONS = { timeoutMs: PASSWORD_TIMEOUT_MS } as const;

/** How a password compares with the one that etcd has. */
export type PasswordMatch = "Matches" | "Differs" | "Unknown";

/** Generates a password of 192 random bits, in hex so that it needs no escaping in any configuration file. */
export function newPassword(): string {
  return randomBytes(24).toString("hex");
}

/** Compares a password with the user's by logging in. The result is Unknown while authentication is disabled. */
export async function comparePassword(
  { auth }: Client,
  name: string,
  password: string,
): Promise<EtcdResult<PasswordMatch>> {
  const login = await toEtcdResult(`logging in as ${name}`, auth.authenticate({ name, password }, OPTIONS));
  if (login.ok) return succeeded("Matches");
  if (login.failure.message.includes("invalid user ID or password")) return succeeded("Differs");
  return login.failure.message.includes("authentication is not enabled") ? succeeded("Unknown") : login;
}

/** Checks whether a login has failed because the user was created without a password. */
export function isNoPasswordUser({ message }: EtcdFailure): boolean {
  return message.includes("password was given for no password user");
}

/**
 * Sets a user's password unless the user already has it, because a change invalidates the user's tokens. While
 * authentication is disabled, there are no tokens, so it is always set.
 */
export async function ensurePassword(
  client: Client,
  name: string,
  password: string,
): Promise<EtcdResult<PasswordMatch>> {
  const compared = await comparePassword(client, name, password);
  if (!compared.ok || compared.value === "Matches") return compared;
  const changed = await toEtcdResult(
    `setting the password of ${name}`,
    client.auth.userChangePassword({ name, password }, OPTIONS),
  );
  return changed.ok ? succeeded("Matches") : changed;
}
