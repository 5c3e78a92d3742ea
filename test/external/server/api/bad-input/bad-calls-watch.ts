import type { MessageInitShape } from "@bufbuild/protobuf";
import { Watch, type WatchCreateRequestSchema } from "#/server/lib/proto/gen/rpc_pb.js";
import { bytes } from "#/test/support/clients/etcd-client.ts";
import { badCall, type BadCall } from "./bad-call.ts";

const { watch } = Watch.method;
type Request = MessageInitShape<typeof watch.input>;

const [a, b, zero] = [bytes("a"), bytes("b"), Uint8Array.of(0)];
const create = (value: MessageInitShape<typeof WatchCreateRequestSchema>): Request => ({
  requestUnion: { case: "createRequest", value },
});
const cancel = (watchId: bigint): Request => ({ requestUnion: { case: "cancelRequest", value: { watchId } } });
const progress: Request = { requestUnion: { case: "progressRequest", value: {} } };
/** A value that is not defined in the enum. */
const UNKNOWN = 9 as never;
const oneResponse = { responses: 1 } as const;

/** Bad calls to the Watch service. The server reports a rejected request on the stream, which stays open. */
export const BAD_WATCH_CALLS: readonly BadCall[] = [
  badCall(watch, [create({})], oneResponse),
  badCall(watch, [create({ key: b, rangeEnd: a })], oneResponse),
  badCall(watch, [create({ key: a, rangeEnd: a })], oneResponse),
  badCall(watch, [create({ rangeEnd: zero })], oneResponse),
  badCall(watch, [create({ key: a, startRevision: -1n })], oneResponse),
  badCall(watch, [create({ key: a, startRevision: 1n })], { responses: 2 }),
  badCall(watch, [create({ key: a, startRevision: 1_000_000n })], oneResponse),
  badCall(watch, [create({ key: a, watchId: 5n }), create({ key: b, watchId: 5n })], { responses: 2 }),
  badCall(watch, [create({ key: a, watchId: -5n })], oneResponse),
  badCall(watch, [create({ key: a, filters: [UNKNOWN] })], oneResponse),
  badCall(watch, [create({ key: a, filters: [0, 1, 0, 1] })], oneResponse),
  badCall(watch, [cancel(99n), create({ key: a })], oneResponse),
  badCall(watch, [cancel(-1n), create({ key: a })], oneResponse),
  badCall(watch, [create({ key: a }), cancel(0n), cancel(0n), create({ key: b })], { responses: 3 }),
  badCall(watch, [{}, create({ key: a })], oneResponse),
  badCall(watch, [progress, create({ key: a })], oneResponse),
];
