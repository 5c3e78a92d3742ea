import { create, type DescMethod, type Message, type MessageInitShape } from "@bufbuild/protobuf";
import { Permission_Type as Type } from "#/server/lib/proto/gen/auth_pb.js";
import { Health } from "#/server/lib/proto/gen/health_pb.js";
import { Activity } from "#/server/lib/proto/gen/kvorum_activity_pb.js";
import { Membership } from "#/server/lib/proto/gen/kvorum_membership_pb.js";
import {
  AlarmRequest_AlarmAction as AlarmAction,
  AlarmType,
  Auth,
  Cluster,
  DowngradeRequest_DowngradeAction as DowngradeAction,
  KV,
  Lease,
  Maintenance,
  Watch,
} from "#/server/lib/proto/gen/rpc_pb.js";
import { Election } from "#/server/lib/proto/gen/v3election_pb.js";
import { Lock } from "#/server/lib/proto/gen/v3lock_pb.js";
import { bytes } from "#/test/support/clients/etcd-client.ts";
import type { ServerFixture } from "./server-fixture.ts";

/** Describes the request that each caller sends to a method. */
export interface MethodRequest {
  readonly method: DescMethod;
  /** Distinguishes several requests to the same method. */
  readonly label: string;
  /**
   * Builds the request and creates the state that it needs. It runs for each caller, because some requests take effect
   * only once.
   */
  readonly make: (server: ServerFixture) => Promise<Message>;
  /** Runs after all callers have sent the request. */
  readonly cleanUp?: (server: ServerFixture) => Promise<void>;
  /**
   * Whether the callers must send the request one at a time. That is necessary if the request uses or changes state
   * that all callers share, or if etcd loses one of several concurrent requests.
   */
  readonly isSequential: boolean;
}

type RequestOptions = Partial<Pick<MethodRequest, "label" | "cleanUp" | "isSequential">>;
type Init<M extends DescMethod> = MessageInitShape<M["input"]>;

function defineRequest<M extends DescMethod>(
  method: M,
  request: Init<M> | ((server: ServerFixture) => Init<M> | Promise<Init<M>>),
  { label = "", cleanUp, isSequential = false }: RequestOptions = {},
): MethodRequest {
  const make = async (server: ServerFixture): Promise<Message> =>
    create(method.input, typeof request === "function" ? await request(server) : request);
  return { method, label, make, isSequential, ...(cleanUp && { cleanUp }) };
}

/** The options for requests that add or need a learner. A cluster allows only one learner at a time. */
const LEARNER_OPTIONS: RequestOptions = { isSequential: true, cleanUp: (server) => server.removeLearners() };

/** The requests to send. Root is allowed to make all of them, so a denial is always due to the caller's identity. */
export const METHOD_REQUESTS: readonly MethodRequest[] = [
  defineRequest(KV.method.range, async (server) => ({ key: await server.createKey() })),
  defineRequest(KV.method.rangeStream, async (server) => ({ key: await server.createKey() })),
  defineRequest(KV.method.put, (server) => ({ key: bytes(server.uniqueName()) })),
  defineRequest(KV.method.put, { key: bytes("other") }, { label: "beyond the range" }),
  defineRequest(KV.method.deleteRange, async (server) => ({ key: await server.createKey() })),
  defineRequest(KV.method.txn, (server) => ({
    success: [{ request: { case: "requestPut" as const, value: { key: bytes(server.uniqueName()) } } }],
  })),
  defineRequest(
    KV.method.compact,
    async ({ root }) => ({ revision: (await root.kv.put({ key: bytes("other") })).header?.revision ?? 0n }),
    { isSequential: true },
  ),
  defineRequest(Watch.method.watch, (server) => ({
    requestUnion: { case: "createRequest" as const, value: { key: bytes(server.uniqueName()) } },
  })),
  defineRequest(Lease.method.leaseGrant, { TTL: 10_000n }),
  defineRequest(Lease.method.leaseRevoke, async (server) => ({ ID: await server.createLease() })),
  defineRequest(Lease.method.leaseKeepAlive, async (server) => ({ ID: await server.createLease() })),
  defineRequest(Lease.method.leaseTimeToLive, async (server) => ({ ID: await server.createLease(), keys: true })),
  defineRequest(Lease.method.leaseLeases, {}),
  defineRequest(Cluster.method.memberAdd, (server) => server.learnerRequest(), LEARNER_OPTIONS),
  defineRequest(Cluster.method.memberRemove, async (server) => ({ ID: await server.ensureLearner() }), LEARNER_OPTIONS),
  defineRequest(
    Cluster.method.memberUpdate,
    async (server) => {
      const { ID, peerURLs } = await server.localMember();
      return { ID, peerURLs };
    },
    { isSequential: true },
  ),
  defineRequest(Cluster.method.memberList, {}),
  defineRequest(
    Cluster.method.memberPromote,
    async (server) => ({ ID: await server.ensureLearner() }),
    LEARNER_OPTIONS,
  ),
  defineRequest(Maintenance.method.alarm, { action: AlarmAction.GET }),
  defineRequest(
    Maintenance.method.alarm,
    { action: AlarmAction.DEACTIVATE, alarm: AlarmType.NOSPACE },
    { label: "disarmed" },
  ),
  defineRequest(Maintenance.method.status, {}),
  defineRequest(Maintenance.method.defragment, {}),
  defineRequest(Maintenance.method.hash, {}),
  defineRequest(Maintenance.method.hashKV, {}),
  defineRequest(Maintenance.method.snapshot, {}),
  defineRequest(Maintenance.method.moveLeader, async (server) => ({ targetID: (await server.localMember()).ID })),
  defineRequest(Maintenance.method.downgrade, { action: DowngradeAction.VALIDATE, version: "3.5.0" }),
  defineRequest(Auth.method.authEnable, {}),
  defineRequest(
    Auth.method.authDisable,
    async (server) => {
      await server.reEnableAuth();
      return {};
    },
    { isSequential: true, cleanUp: (server) => server.reEnableAuth() },
  ),
  defineRequest(Auth.method.authStatus, {}),
  defineRequest(Auth.method.authenticate, (server) => server.credentials("reader")),
  defineRequest(Auth.method.userAdd, (server) => ({ name: server.uniqueName(), password: "x" })),
  defineRequest(Auth.method.userGet, { name: "reader" }),
  defineRequest(Auth.method.userList, {}),
  defineRequest(Auth.method.userDelete, async (server) => ({ name: await server.createUser() })),
  defineRequest(Auth.method.userChangePassword, async (server) => ({ name: await server.createUser(), password: "y" })),
  defineRequest(Auth.method.userGrantRole, async (server) => ({ user: await server.createUser(), role: "reader" })),
  defineRequest(Auth.method.userRevokeRole, async (server) => {
    const [user, role] = [await server.createUser(), "reader"];
    await server.root.auth.userGrantRole({ user, role });
    return { name: user, role };
  }),
  defineRequest(Auth.method.roleAdd, (server) => ({ name: server.uniqueName() })),
  defineRequest(Auth.method.roleGet, { role: "reader" }),
  defineRequest(Auth.method.roleList, {}),
  defineRequest(Auth.method.roleDelete, async (server) => ({ role: await server.createRole() })),
  defineRequest(Auth.method.roleGrantPermission, async (server) => ({
    name: await server.createRole(),
    perm: { permType: Type.READ, key: bytes("a") },
  })),
  defineRequest(Auth.method.roleRevokePermission, async (server) => {
    const [role, key] = [await server.createRole(), bytes("a")];
    await server.root.auth.roleGrantPermission({ name: role, perm: { permType: Type.READ, key } });
    return { role, key };
  }),
  defineRequest(Lock.method.lock, async (server) => ({
    name: bytes(server.uniqueName()),
    lease: await server.createLease(),
  })),
  defineRequest(Lock.method.unlock, async (server) => {
    const { key } = await server.root.lock.lock({
      name: bytes(server.uniqueName()),
      lease: await server.createLease(),
    });
    return { key };
  }),
  defineRequest(Election.method.campaign, async (server) => ({
    name: bytes(server.uniqueName()),
    lease: await server.createLease(),
  })),
  defineRequest(Election.method.proclaim, async (server) => ({ leader: await server.winElection() })),
  defineRequest(Election.method.leader, async (server) => ({ name: (await server.winElection()).name })),
  defineRequest(Election.method.observe, async (server) => ({ name: (await server.winElection()).name })),
  defineRequest(Election.method.resign, async (server) => ({ leader: await server.winElection() })),
  defineRequest(Health.method.check, {}),
  defineRequest(Health.method.watch, {}),
  defineRequest(Activity.method.report, {}),
  defineRequest(Membership.method.replace, { memberId: 1n, peerUrls: ["https://127.0.0.1:1"] }),
  defineRequest(Membership.method.addStandby, { peerUrls: ["no URL"] }),
  defineRequest(Membership.method.switchover, {}),
];
