import { readFileSync, renameSync } from "node:fs";
import { join } from "node:path";
import { Client } from "#/server/client/client.ts";
import { prefixEnd } from "#/server/client/prefix-end.ts";
import type { UserLogin } from "#/server/client/login.ts";
import { Permission_Type } from "#/server/lib/proto/gen/auth_pb.js";
import { bytes } from "#/test/support/clients/etcd-client.ts";
import { PolicyVolume } from "#/test/support/kubernetes/policy-volume.ts";
import { Cluster, type ClusterMember } from "#/test/support/members/cluster.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import { TestCA, type CertificateFiles } from "#/test/support/tls/certificates.ts";
import { probeOption } from "./process-sample.ts";
import { PATIENT, type SoakContext } from "./soak-part.ts";
import { withNodeOptions } from "#/test/support/processes/node-options.ts";

const HOSTS = ["127.0.0.1", "localhost"];
/** Tokens and the Raft log must reach their bounds within the warm-up. A busy machine must not cause elections. */
const FLAGS = [
  "--auth-token-ttl=20",
  "--bcrypt-cost=4",
  "--snapshot-count=500",
  "--snapshot-catchup-entries=500",
  "--election-timeout=3000",
  "--feature-gates=CompactHashCheck=true",
  "--compact-hash-check-time=5s",
];

/** The prefix of all keys. Each path segment below it is a tenant. */
export const TENANTS = "/tenants/";
/** A user who may read and write all tenants' keys. */
export const APP_USER: UserLogin = { name: "app", password: "secret" };

/** The PEM data with which a client connects. */
export interface ClientPem {
  readonly ca: Buffer;
  readonly cert: Buffer;
  readonly key: Buffer;
}

/** Three members with TLS, a revocation list, users and a policy. */
export interface SecuredCluster {
  readonly cluster: Cluster;
  /** A certificate without a common name, whose clients must log in. */
  readonly anonymous: ClientPem;
  readonly root: ClientPem;
  readonly revoked: ClientPem;
  /** A certificate from another CA. */
  readonly untrusted: ClientPem;
  /** Replaces the members' certificate, revocation list and policy. Returns the new certificate and checksum. */
  renewFiles(round: number): Promise<{ readonly certificate: Buffer; readonly checksum: string }>;
}

/** Configures the cluster without starting it. */
export async function createSecuredCluster(context: SoakContext, ioThreads: number): Promise<SecuredCluster> {
  const { folder, plantOptions } = context;
  const [ca, otherCA] = [await TestCA.make(folder, "soak"), await TestCA.make(folder, "other")];
  const pem = ({ certFile, keyFile }: CertificateFiles): ClientPem => ({
    ca: readFileSync(ca.caFile),
    cert: readFileSync(certFile),
    key: readFileSync(keyFile),
  });
  const revoked = await ca.issue("revoked", []);
  const crlFile = join(folder, "revoked.crl");
  await ca.revoke(crlFile, [revoked]);
  // The harness's clients present the members' certificate, so its name makes them root.
  const files = await ca.issue("member", HOSTS, "root");
  const policy = new PolicyVolume(folder, policyOf(0));
  const cluster = await Cluster.create({
    binary: serverBinary("kvorum"),
    size: 3,
    tls: { caFile: ca.caFile, ...files },
    flags: [
      ...FLAGS,
      `--io-threads=${String(ioThreads)}`,
      `--policy-file=${policy.path}`,
      `--client-crl-file=${crlFile}`,
      `--audit-log-file=${join(folder, "audit.log")}`,
    ],
    wrapper: () => withNodeOptions([probeOption(folder), ...plantOptions].join(" ")),
  });
  return {
    cluster,
    anonymous: pem(await ca.issue("anonymous", HOSTS, "")),
    root: pem(files),
    revoked: pem(revoked),
    untrusted: pem(await otherCA.issue("untrusted", [])),
    async renewFiles(round) {
      await ca.revoke(`${crlFile}.new`, [revoked, await ca.issue("retired", [])]);
      renameSync(`${crlFile}.new`, crlFile);
      const renewed = await ca.issue("renewed", HOSTS, "root");
      renameSync(renewed.keyFile, files.keyFile);
      renameSync(renewed.certFile, files.certFile);
      policy.write(policyOf(round + 1));
      return { certificate: readFileSync(files.certFile), checksum: policy.checksum };
    },
  };
}

/** Creates root and `APP_USER`, and enables authentication. */
export async function enableAuth(client: Client): Promise<void> {
  await addUser(client, { name: "root", password: "secret" });
  await addUser(client, APP_USER);
  await client.auth.authEnable({}, PATIENT);
}

/** Adds a user with a role of the same name, which covers all tenants. */
export async function addUser({ auth }: Client, { name, password }: UserLogin): Promise<void> {
  const key = bytes(TENANTS);
  await auth.roleAdd({ name }, PATIENT);
  await auth.roleGrantPermission(
    { name, perm: { permType: Permission_Type.READWRITE, key, rangeEnd: prefixEnd(key) } },
    PATIENT,
  );
  await auth.userAdd({ name, password }, PATIENT);
  await auth.userGrantRole({ user: name, role: name }, PATIENT);
}

/** Runs `use` with a new connection to a member, and closes that connection. */
export async function withClient(
  { clientUrl }: ClusterMember,
  options: { readonly tls?: ClientPem; readonly user?: UserLogin },
  use: (client: Client) => Promise<unknown>,
): Promise<void> {
  const client = new Client({ endpoints: [clientUrl], ...options });
  try {
    await use(client);
  } finally {
    client.close();
  }
}

/** Each generation names a prefix and a user that no earlier one had. */
function policyOf(generation: number): object {
  return {
    limits: [
      { eachUnder: TENANTS, bytes: "100Mi", requestsPerSecond: 100_000, watches: 10_000 },
      { prefix: `/generation-${String(generation)}/`, keys: 10 },
      { user: `user-${String(generation)}`, requestsPerSecond: 100_000 },
      { user: APP_USER.name, requestsPerSecond: 100_000, watches: 10_000, leases: 10_000 },
    ],
    audit: { rules: [{ prefix: TENANTS, operations: ["Write"] }, { operations: ["Admin", "Login", "Denied"] }] },
  };
}
