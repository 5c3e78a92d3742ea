import { Client } from "../../../../server/client/client.ts";
import { prefixEnd } from "../../../../server/client/prefix-end.ts";
import { Permission_Type as Type } from "../../../../server/proto/gen/auth_pb.js";
import type { CertificateFiles } from "../../../support/certificates.ts";
import { bytes } from "../../../support/etcd-client.ts";

/** The keys that reader may read and writer may write. */
export const PREFIX = "k/";
/** Users of both servers; each has a role of its name, but for the idle one. */
export const USERS = ["root", "reader", "writer", "idle"] as const;
export type User = (typeof USERS)[number];

const passwordOf = (user: string): string => `${user}'s password`;

/** Where a server listens, and who vouches for it. */
export interface ServerEndpoints {
  readonly clientUrl: string;
  readonly peerUrl: string;
  /** Without TLS. */
  readonly metricsUrl: string;
  readonly caFile: string;
}

/** A server of one member with users, as root sees it: makes what a request needs, and undoes what one has done. */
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

  /** Makes the users, and lets nobody else in. */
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

  /** Every token is forgotten when auth goes off. */
  async reEnableAuth(): Promise<void> {
    if ((await this.root.auth.authStatus({})).enabled) return;
    await this.root.auth.authEnable({});
    for (const name of USERS) {
      this.#tokens.set(name, (await this.root.auth.authenticate({ name, password: passwordOf(name) })).token);
    }
  }

  /** Of a user; "old" is one of root's rights that counts no more. */
  token(user: User | "old"): string {
    return this.#tokens.get(user) ?? "";
  }

  credentials(user: User) {
    return { name: user, password: passwordOf(user) };
  }

  /** A name that no request has had, for a key in the range of reader and writer, a user or a role. */
  uniqueName(): string {
    return `${PREFIX}${String(++this.#count)}`;
  }

  async createKey(): Promise<Uint8Array> {
    const key = bytes(this.uniqueName());
    await this.root.kv.put({ key });
    return key;
  }

  /** With a key. */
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

  /** A campaign that was won. */
  async winElection() {
    const { leader } = await this.root.election.campaign({
      name: bytes(this.uniqueName()),
      lease: await this.createLease(),
    });
    if (!leader) throw new Error("root has won no election");
    return leader;
  }

  async localMember() {
    const { members, header } = await this.root.cluster.memberList({});
    const self = members.find(({ ID }) => ID === header?.memberId);
    if (!self) throw new Error("the member does not list itself");
    return self;
  }

  /** For a member that never starts. Its id comes from its URL, and that of a removed one cannot be had again. */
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

  /** A new password ends the tokens of a user. */
  async #createInvalidatedToken(): Promise<void> {
    const name = await this.createUser();
    await this.root.auth.userGrantRole({ user: name, role: "root" });
    this.#tokens.set("old", (await this.root.auth.authenticate({ name, password: "x" })).token);
    await this.root.auth.userChangePassword({ name, password: "y" });
  }
}
