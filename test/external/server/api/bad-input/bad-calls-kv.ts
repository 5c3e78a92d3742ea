import type { MessageInitShape } from "@bufbuild/protobuf";
import {
  Compare_CompareResult as Result,
  Compare_CompareTarget as Target,
  KV,
  type RequestOpSchema,
} from "#/server/lib/proto/gen/rpc_pb.js";
import { bytes } from "#/test/support/clients/etcd-client.ts";
import { badCall, type BadCall } from "./bad-call.ts";

const { put, range, deleteRange, txn, compact } = KV.method;
type Op = MessageInitShape<typeof RequestOpSchema>;

const [a, b, c, missingKey, zero] = [bytes("a"), bytes("b"), bytes("c"), bytes("none"), Uint8Array.of(0)];
const putOp = (value: MessageInitShape<typeof put.input>): Op => ({ request: { case: "requestPut", value } });
const rangeOp = (value: MessageInitShape<typeof range.input>): Op => ({ request: { case: "requestRange", value } });
const deleteOp = (value: MessageInitShape<typeof deleteRange.input>): Op => ({
  request: { case: "requestDeleteRange", value },
});
const txnOp = (value: MessageInitShape<typeof txn.input>): Op => ({ request: { case: "requestTxn", value } });
const manyPuts = (count: number): Op[] =>
  Array.from({ length: count }, (_, i) => putOp({ key: bytes(`k${String(i)}`) }));
const nestInTxns = (depth: number, inner: Op): Op =>
  depth === 0 ? inner : txnOp({ success: [nestInTxns(depth - 1, inner)] });
/** Values that are not defined in any of the enums. */
const [UNKNOWN, NEGATIVE] = [9 as never, -1 as never];
/** etcd's size limit for a request, followed by its larger limit for a gRPC message. */
const MAX_REQUEST_BYTES = 1.5 * 1024 * 1024;
const MAX_MESSAGE_BYTES = MAX_REQUEST_BYTES + 512 * 1024;

const PUTS: readonly BadCall[] = [
  badCall(put, {}),
  badCall(put, { value: a }),
  badCall(put, { key: a, lease: 99n }),
  badCall(put, { key: a, lease: -1n }),
  badCall(put, { key: a, value: b, ignoreValue: true }),
  badCall(put, { key: a, lease: 7n, ignoreLease: true }),
  badCall(put, { key: missingKey, ignoreValue: true }),
  badCall(put, { key: missingKey, ignoreLease: true }),
  badCall(put, { key: missingKey, ignoreValue: true, ignoreLease: true, prevKv: true }),
  badCall(put, { key: missingKey, ignoreValue: true, lease: 99n }),
  badCall(put, { ignoreValue: true, value: b }),
  badCall(put, { key: a, value: new Uint8Array(MAX_REQUEST_BYTES) }),
  badCall(put, { key: new Uint8Array(MAX_REQUEST_BYTES) }),
  badCall(put, { key: a, value: new Uint8Array(MAX_MESSAGE_BYTES) }, { isMessageIgnored: true }),
  badCall(put, { key: a, value: bytes("1") }),
  badCall(put, { key: zero, value: zero }),
];

const RANGES: readonly BadCall[] = [
  badCall(range, {}),
  badCall(range, { rangeEnd: zero }),
  badCall(range, { serializable: true }),
  badCall(range, { key: a, revision: 1000n }),
  badCall(range, { key: a, revision: 9_007_199_254_740_993n }),
  badCall(range, { key: a, revision: 9_223_372_036_854_775_807n }),
  badCall(range, { key: a, revision: 1000n, serializable: true }),
  badCall(range, { key: a, revision: -1n }),
  badCall(range, { key: a, revision: -9_223_372_036_854_775_808n }),
  badCall(range, { key: a, sortOrder: UNKNOWN }),
  badCall(range, { key: a, sortOrder: NEGATIVE }),
  badCall(range, { key: a, sortTarget: UNKNOWN }),
  badCall(range, { key: a, sortTarget: NEGATIVE, sortOrder: 1 }),
  badCall(range, { key: a, limit: -1n }),
  badCall(range, { key: a, limit: -9_223_372_036_854_775_808n }),
  badCall(range, { key: b, rangeEnd: a }),
  badCall(range, { key: a, rangeEnd: a }),
  badCall(range, { key: a, minModRevision: -5n, maxModRevision: -1n }),
  badCall(range, { key: zero, rangeEnd: zero, minCreateRevision: 9n, maxCreateRevision: 1n }),
  badCall(range, { key: a, countOnly: true, keysOnly: true, limit: 1n }),
];

const DELETIONS: readonly BadCall[] = [
  badCall(deleteRange, {}),
  badCall(deleteRange, { rangeEnd: a }),
  badCall(deleteRange, { key: c, rangeEnd: a }),
  badCall(deleteRange, { key: c, rangeEnd: c }),
  badCall(deleteRange, { key: missingKey, prevKv: true }),
];

const TXNS: readonly BadCall[] = [
  badCall(txn, {}),
  badCall(txn, { success: [{}] }),
  badCall(txn, { success: [rangeOp({})] }),
  badCall(txn, { failure: [rangeOp({})] }),
  badCall(txn, { success: [putOp({})] }),
  badCall(txn, { failure: [putOp({})] }),
  badCall(txn, { failure: [deleteOp({})] }),
  badCall(txn, { compare: [{}] }),
  badCall(txn, { compare: [{ key: a, target: UNKNOWN }] }),
  badCall(txn, { compare: [{ key: a, result: UNKNOWN }] }),
  badCall(txn, { compare: [{ key: a, target: Target.VALUE }] }),
  badCall(txn, { compare: [{ key: a, target: Target.VALUE, targetUnion: { case: "version", value: 1n } }] }),
  badCall(txn, { compare: [{ key: a, target: Target.VERSION, targetUnion: { case: "value", value: a } }] }),
  badCall(txn, { compare: [{ key: a, target: Target.LEASE, targetUnion: { case: "modRevision", value: 1n } }] }),
  badCall(txn, { compare: [{ key: b, rangeEnd: a, target: Target.MOD }] }),
  badCall(txn, { compare: [{ key: missingKey, rangeEnd: zero, target: Target.CREATE, result: Result.NOT_EQUAL }] }),
  badCall(txn, { success: manyPuts(129) }),
  badCall(txn, { failure: manyPuts(129) }),
  badCall(txn, { compare: Array.from({ length: 129 }, () => ({ key: a })) }),
  badCall(txn, { success: [txnOp({ success: manyPuts(129) })] }),
  badCall(txn, { success: [putOp({ key: a }), putOp({ key: a })] }),
  badCall(txn, { failure: [putOp({ key: a }), putOp({ key: a })] }),
  badCall(txn, { success: [putOp({ key: a }), deleteOp({ key: a })] }),
  badCall(txn, { success: [deleteOp({ key: a, rangeEnd: c }), putOp({ key: b })] }),
  badCall(txn, { success: [deleteOp({ key: a, rangeEnd: zero }), putOp({ key: bytes("zz") })] }),
  badCall(txn, { success: [deleteOp({ key: missingKey }), deleteOp({ key: missingKey })] }),
  badCall(txn, { success: [putOp({ key: a }), txnOp({ success: [putOp({ key: a })] })] }),
  badCall(txn, { success: [putOp({ key: a }), txnOp({ failure: [putOp({ key: a })] })] }),
  badCall(txn, { success: [txnOp({ success: [putOp({ key: a })], failure: [putOp({ key: a })] })] }),
  badCall(txn, { success: [txnOp({ success: [deleteOp({ key: a, rangeEnd: c })] }), putOp({ key: b })] }),
  badCall(txn, { success: [txnOp({ success: [putOp({})] })] }),
  badCall(txn, { success: [txnOp({ compare: [{}] })] }),
  badCall(txn, { success: [txnOp({ failure: [rangeOp({})] })] }),
  badCall(txn, { success: [nestInTxns(10, putOp({}))] }),
  badCall(txn, { success: [nestInTxns(10, rangeOp({ key: missingKey }))] }),
  ...[48, 49, 50, 100, 126, 127, 128].map((depth) =>
    badCall(txn, { success: [nestInTxns(depth, txnOp({ compare: [{ key: a }] }))] }),
  ),
  badCall(txn, { success: [putOp({ key: a, lease: 99n })] }),
  badCall(txn, { success: [putOp({ key: missingKey, ignoreValue: true })] }),
  badCall(txn, { success: [putOp({ key: missingKey, ignoreLease: true })] }),
  badCall(txn, { success: [putOp({ key: missingKey, ignoreValue: true, lease: 99n })] }),
  badCall(txn, { success: [putOp({ key: a, value: b, ignoreValue: true })] }),
  badCall(txn, { success: [putOp({ key: a, lease: 7n, ignoreLease: true })] }),
  badCall(txn, { success: [rangeOp({ key: a, revision: 1000n })] }),
  badCall(txn, { success: [rangeOp({ key: a, revision: -1n })] }),
  badCall(txn, { success: [rangeOp({ key: a, sortOrder: UNKNOWN })] }),
  badCall(txn, { success: [rangeOp({ key: a, sortTarget: UNKNOWN, serializable: true })] }),
  badCall(txn, { success: [putOp({ key: bytes("x") }), rangeOp({ key: a, revision: 1000n })] }),
  badCall(txn, { success: [putOp({ key: a, value: new Uint8Array(MAX_REQUEST_BYTES) })] }),
];

const COMPACTIONS: readonly BadCall[] = [
  badCall(compact, { revision: -1n }),
  badCall(compact, { revision: 1000n }),
  badCall(compact, { revision: 9_223_372_036_854_775_807n }),
  badCall(compact, { revision: 2n, physical: true }),
  badCall(compact, { revision: 2n }),
  badCall(compact, { revision: 1n, physical: true }),
  badCall(compact, { revision: 0n }),
  badCall(compact, {}),
  badCall(range, { key: a, revision: 1n }),
  badCall(range, { key: a, revision: 1n, serializable: true }),
  badCall(range, { key: a, rangeEnd: zero, revision: 1n, countOnly: true }),
  badCall(txn, { success: [rangeOp({ key: a, revision: 1n })] }),
  badCall(txn, { success: [putOp({ key: bytes("x") }), rangeOp({ key: a, revision: 1n })] }),
];

/** Bad calls to the KV service. */
export const BAD_KV_CALLS: readonly BadCall[] = [...PUTS, ...RANGES, ...DELETIONS, ...TXNS, ...COMPACTIONS];
