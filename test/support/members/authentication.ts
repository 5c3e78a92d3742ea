import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { Auth, KV } from "#/server/lib/proto/gen/rpc_pb.js";
import { bytes, details } from "../clients/etcd-client.ts";
import type { ClusterMember } from "./cluster.ts";

export const ROOT_LOGIN = { name: "root", password: "secret" };
export const TOKEN_KINDS = ["simple", "jwt"] as const;
export type TokenKind = (typeof TOKEN_KINDS)[number];

/** Returns the flags for a kind of token, which etcd accepts too. The key of signed tokens goes into `folder`. */
export function tokenFlags(kind: TokenKind, folder: string): readonly string[] {
  if (kind === "simple") return ["--bcrypt-cost=4"];
  const keyFile = join(folder, "token.key");
  writeFileSync(keyFile, "a key for the test's tokens, of 32 bytes or more");
  return ["--bcrypt-cost=4", `--auth-token=jwt,sign-method=HS256,priv-key=${keyFile},ttl=1h`];
}

/** Adds the user root and enables authentication. Then logs in each member's client at that member. */
export async function enableAuthentication(members: readonly ClusterMember[]): Promise<void> {
  const { client } = members[0]!;
  await client.call(Auth.method.userAdd, ROOT_LOGIN);
  await client.call(Auth.method.userGrantRole, { user: "root", role: "root" });
  await client.call(Auth.method.authEnable, {});
  await logInAtEach(members);
}

export async function logInAtEach(members: readonly ClusterMember[]): Promise<void> {
  for (const { client } of members) await client.logIn(ROOT_LOGIN.name, ROOT_LOGIN.password);
}

/** Logs in at each issuer, and at once reads with that token at every member. Describes each refusal. */
export async function refusedTokens(
  members: readonly ClusterMember[],
  issuers: readonly ClusterMember[] = members,
): Promise<readonly string[]> {
  const refusals: string[] = [];
  for (const issuer of issuers) {
    const { token } = await issuer.client.call(Auth.method.authenticate, ROOT_LOGIN);
    const read = ({ name, client }: ClusterMember) =>
      client
        .call(KV.method.range, { key: bytes("key"), serializable: true }, 10_000, { token })
        .catch((error: unknown) => refusals.push(`${name} refuses a token of ${issuer.name}: ${details(error)}`));
    await Promise.all(members.map(read));
  }
  return refusals;
}
