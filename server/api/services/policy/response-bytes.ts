import { WireResponse } from "../../../state/mvcc/wire-response.ts";
import type { KeyValue } from "../../../lib/proto/gen/kv_pb.js";
import type {
  DeleteRangeResponse,
  LeaseTimeToLiveResponse,
  PutResponse,
  RangeResponse,
  TxnResponse,
} from "../../../lib/proto/gen/rpc_pb.js";
import type { LeaderResponse } from "../../../lib/proto/gen/v3election_pb.js";

/** A response that can contain keys. The messages of RangeStream and LeaseLeases are all `WireResponse`s. */
export type KeysResponse =
  RangeResponse | PutResponse | DeleteRangeResponse | TxnResponse | LeaderResponse | LeaseTimeToLiveResponse;

/** Returns the approximate size of a response. It neither encodes the response nor decodes its records. */
export function responseBytes(response: KeysResponse): number {
  if (response instanceof WireResponse) return response.byteLength;
  switch (response.$typeName) {
    case "etcdserverpb.RangeResponse":
      return totalBytes(response.kvs);
    case "etcdserverpb.PutResponse":
      return totalBytes([response.prevKv]);
    case "etcdserverpb.DeleteRangeResponse":
      return totalBytes(response.prevKvs);
    case "etcdserverpb.TxnResponse":
      return response.responses.reduce((sum, { response: { value } }) => sum + (value ? responseBytes(value) : 0), 0);
    case "etcdserverpb.LeaseTimeToLiveResponse":
      return response.keys.reduce((sum, key) => sum + key.length, 0);
    case "v3electionpb.LeaderResponse":
      return totalBytes([response.kv]);
  }
}

function totalBytes(kvs: readonly (KeyValue | undefined)[]): number {
  return kvs.reduce((sum, kv) => sum + (kv ? kv.key.length + kv.value.length : 0), 0);
}
