import { Client } from "#/server/client/client.ts";
import { prefixEnd } from "#/server/client/prefix-end.ts";
import { Permission_Type as Type } from "#/server/lib/proto/gen/auth_pb.js";
import type { CertificateFiles } from "#/test/support/tls/certificates.ts";
import { bytes } from "#/test/support/clients/etcd-client.ts";

/** The prefix of the keys that the user `reader` may read and the user `writer` may write. */
export const PREFIX = "k/";
/** The users that the fixture creates. Each has a role of the same name, except `idle`, which has none. */
export const USERS = ["root", "reader", "writer", "idle"] as const;
export type User = (typeof USERS)[number];

const passwordOf = (user: string): string => `${user}'s password`;

/** A server's URLs and the CA that signed its certificate. */
export interface ServerEndpoints {
  readonly clientUrl: string;
  readonly peerUrl: string;
  /** The URL of the metrics port, which does not use TLS. */
  readonly metricsUrl: string;
  readonly caFile: string;
}

/**
 * A single-member cluster with users. Acts as root to create the state that a request needs and to undo its effects.
 */
export class ServerFixture implements ServerEndpoints {
  readonly clientUrl: string;
  readonly peerUrl: string;
  readonly metricsUrl: string;
  readonly caFile: string;
  readonly root: Client;
  readonly #tokens = new Map<string, string>();
  #count = 0;

  constructor({ clientUrl, peerUrl, metricsUrl, caFile }: ServerEndpoints, root: CertificateFiles) {
    this.clientUrl = clientUrl;
    this.peerUrl = peerUrl;
    this.metricsUrl = metricsUrl;
    this.caFile = caFile;
    this.root = new Client({ endpoints: [clientUrl], tls: { caFile, ...root } });
  }

  /** Creates the users and their roles, and enables auth. */
  async enableAuth(): Promise<void> {
    const { auth } = this.root;
    for (const name of USERS) await auth.userAdd({ name, password: passwordOf(name) });
    for (const name of ["root", "reader", "writer"]) {
      await auth.roleAdd({ name });
      await auth.userGrantRole({ user: name, role: name });
    }
    const keys = { key: bytes(PREFIX), rangeEnd: prefixEnd(bytes(PREFIX)) };
    await auth.roleGrantPermission({ name: "reader", perm: { permType: Type.READ, ...keys } });
    await auth.roleGrantPermission({ name: "writer", perm: { permType: Type.WRITE, ...keys } });
    await this.reEnableAuth();
    await this.#createInvalidatedToken();
  }

  /** Enables auth if it is disabled, and logs the users in again, because disabling auth invalidates all tokens. */
  async reEnableAuth(): Promise<void> {
    if ((await this.root.auth.authStatus({})).enabled) return;
    await this.root.auth.authEnable({});
    for (const name of USERS) {
      this.#tokens.set(name, (await this.root.auth.authenticate({ name, password: passwordOf(name) })).token);
    }
  }

  /** Returns a user's token. "old" selects an invalidated token of a user with the root role. */
  token(user: User | "old"): string {
    return this.#tokens.get(user) ?? "";
  }

  credentials(user: User) {
    return { name: user, password: passwordOf(user) };
  }

  /** Returns an unused name for a user, a role, or a key under `PREFIX`. */
  uniqueName(): string {
    return `${PREFIX}${String(++this.#count)}`;
  }

  async createKey(): Promise<Uint8Array> {
    const key = bytes(this.uniqueName());
    await this.root.kv.put({ key });
    return key;
  }

  /** Grants a lease and attaches a key to it. */
  async createLease(): Promise<bigint> {
    const { ID } = await this.root.lease.leaseGrant({ TTL: 10_000n });
    await this.root.kv.put({ key: bytes(this.uniqueName()), lease: ID });
    return ID;
  }

  async createUser(): Promise<string> {
    const name = this.uniqueName();
    await this.root.auth.userAdd({ name, password: "x" });
    return name;
  }

  async createRole(): Promise<string> {
    const name = this.uniqueName();
    await this.root.auth.roleAdd({ name });
    return name;
  }

  /** Wins a new election and returns its leader key. */
  async winElection() {
    const { leader } = await this.root.election.campaign({
      name: bytes(this.uniqueName()),
      lease: await this.createLease(),
    });
    if (!leader) throw new Error("root's campaign returned no leader key");
    return leader;
  }

  async localMember() {
    const { members, header } = await this.root.cluster.memberList({});
    const self = members.find(({ ID }) => ID === header?.memberId);
    if (!self) throw new Error("the member does not list itself");
    return self;
  }

  /**
   * Removes all learners and returns a request to add one that never starts. The URL is unique, because a member's ID
   * is derived from its URL and the ID of a removed member cannot be reused.
   */
  async learnerRequest() {
    await this.removeLearners();
    const count = ++this.#count;
    return { isLearner: true, peerURLs: [`https://127.1.${String(count >> 8)}.${String(count & 255)}:1`] };
  }

  async ensureLearner(): Promise<bigint> {
    const { members } = await this.root.cluster.memberList({});
    const learner = members.find(({ isLearner }) => isLearner);
    const { member } = learner ? { member: learner } : await this.root.cluster.memberAdd(await this.learnerRequest());
    if (!member) throw new Error("no learner was added");
    return member.ID;
  }

  async removeLearners(): Promise<void> {
    const { members } = await this.root.cluster.memberList({});
    for (const { ID, isLearner } of members) if (isLearner) await this.root.cluster.memberRemove({ ID });
  }

  /** Obtains a token and invalidates it by changing the user's password. */
  async #createInvalidatedToken(): Promise<void> {
    const name = await this.createUser();
    await this.root.auth.userGrantRole({ user: name, role: "root" });
    this.#tokens.set("old", (await this.root.auth.authenticate({ name, password: "x" })).token);
    await this.root.auth.userChangePassword({ name, password: "y" });
  }
}
