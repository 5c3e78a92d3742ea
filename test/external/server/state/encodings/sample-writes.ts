import {
  create,
  type DescMessage,
  type DescMethodUnary,
  type Message,
  type MessageInitShape,
} from "@bufbuild/protobuf";
import { must } from "#/server/lib/base/assert.ts";
import type { Random } from "#/server/lib/base/prng.ts";
import {
  Auth,
  KV,
  Lease,
  Maintenance,
  type CompareSchema,
  type RangeRequest_SortOrder,
  type RequestOpSchema,
} from "#/server/lib/proto/gen/rpc_pb.js";
import { bytes } from "#/test/support/clients/etcd-client.ts";

type Operation = MessageInitShape<typeof RequestOpSchema>;
type Comparison = MessageInitShape<typeof CompareSchema>;

/** A request that goes through the log. */
export interface Write {
  readonly method: DescMethodUnary;
  readonly request: Message;
}

const KEYS = ["a", "m", "n", "x", "z"];

/** Restores the keys that the other writes compare and delete. */
export const PUT_KEYS: Write = write(KV.method.txn, { success: KEYS.map((key) => put(key, bytes(key))) });

/** Returns one write of each type that leaves authentication off. `round` makes their names and IDs unique. */
export function writesOfEachType(round: number, revision: bigint): readonly Write[] {
  const [ID, name, key] = [BigInt(round + 1), `\uFEFFnäme-${String(round)}`, bytes("m")];
  return [
    write(Lease.method.leaseGrant, { ID, TTL: 3600n }),
    write(KV.method.put, { key: bytes("leased"), lease: ID, prevKv: true }),
    write(KV.method.put, { key, ignoreValue: true }),
    write(KV.method.deleteRange, { key }),
    write(KV.method.deleteRange, { key: bytes("x"), rangeEnd: bytes("y"), prevKv: true }),
    write(Lease.method.leaseRevoke, { ID }),
    write(KV.method.compact, { revision, physical: true }),
    write(Maintenance.method.alarm, { action: 2, alarm: 1 }),
    write(Auth.method.roleAdd, { name }),
    write(Auth.method.roleGrantPermission, { name, perm: { key } }),
    write(Auth.method.roleGrantPermission, { name, perm: { permType: 2, key, rangeEnd: bytes("n") } }),
    write(Auth.method.roleRevokePermission, { role: name, key }),
    write(Auth.method.userAdd, { name, options: { noPassword: true } }),
    write(Auth.method.userChangePassword, { name, hashedPassword: "aGFzaA==" }),
    write(Auth.method.userGrantRole, { user: name, role: name }),
    write(Auth.method.userGet, { name }),
    write(Auth.method.roleGet, { role: name }),
    write(Auth.method.userList, {}),
    write(Auth.method.roleList, {}),
    write(Auth.method.userRevokeRole, { name, role: name }),
    write(Auth.method.userDelete, { name }),
    write(Auth.method.roleDelete, { role: name }),
    write(Auth.method.authEnable, {}),
    write(Auth.method.authDisable, {}),
  ];
}

/** The properties of a transaction that select its codec. */
export interface TxnShape {
  /** The number of puts in the innermost transaction. */
  readonly puts: number;
  readonly levels: number;
  /** The hand-written decoder leaves a range to the generated one if it has a sort order, even an explicit zero. */
  readonly rangeOrder?: RangeRequest_SortOrder;
}

/** Returns a transaction that deletes a key in either branch, and has a value of `paddingBytes`. */
export function sampleTxn({ puts, levels, rangeOrder }: TxnShape, paddingBytes: number, random: Random): Write {
  const key = (): Uint8Array => bytes(must(KEYS[random.below(KEYS.length)]));
  const deletion = (): Operation => ({ request: { case: "requestDeleteRange", value: { key: key() } } });
  const range: Operation = { request: { case: "requestRange", value: { key: key(), sortOrder: rangeOrder } } };
  let inner = Array.from({ length: puts }, (_, index) => put(`Item/${String(index)}`, new Uint8Array(index % 2)));
  for (let level = 1; level < levels; level++) inner = [{ request: { case: "requestTxn", value: { success: inner } } }];
  return write(KV.method.txn, {
    compare: [comparison(key(), random)],
    success: [
      deletion(),
      ...(rangeOrder === undefined ? [] : [range]),
      ...inner,
      put("Padding", new Uint8Array(paddingBytes)),
    ],
    failure: [deletion(), put("Failed", new Uint8Array())],
  });
}

function comparison(key: Uint8Array, random: Random): Comparison {
  const targets: readonly Comparison[] = [
    { target: 0, targetUnion: { case: "version", value: 0n } },
    { target: 1, targetUnion: { case: "createRevision", value: -1n } },
    { target: 2, targetUnion: { case: "modRevision", value: 1n << 40n } },
    { target: 3, targetUnion: { case: "value", value: key } },
    { target: 3, targetUnion: { case: "value", value: new Uint8Array() } },
    { target: 4, targetUnion: { case: "lease", value: 0n } },
    { target: 3 },
  ];
  return { ...must(targets[random.below(targets.length)]), key, result: random.below(4) };
}

function put(key: string, value: Uint8Array): Operation {
  return { request: { case: "requestPut", value: { key: bytes(key), value } } };
}

function write<I extends DescMessage>(method: DescMethodUnary<I>, init: MessageInitShape<I>): Write {
  return { method, request: create(method.input, init) };
}
