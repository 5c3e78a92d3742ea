import { rawCall, type BadCall } from "./bad-call.ts";

/** Byte sequences that are invalid for every message type, each for a different reason. */
const MALFORMED_MESSAGES = {
  "a tag without a value": "0a",
  "a length beyond the end": "0a05ff",
  "a length of two gigabytes": "0affffffff07",
  "a negative length": "0affffffffffffffffff01",
  "an unterminated varint": "08ffffffffffffffffffffff",
  "field number 0": "0200",
  "an unknown wire type": "0f00",
  "an unterminated group": "0b",
  "an end-group tag without a start-group tag": "0c",
} as const;
const codeOnly = { isMessageIgnored: true } as const;
const malformedRanges = Object.values(MALFORMED_MESSAGES).map((hex) =>
  rawCall("/etcdserverpb.KV/Range", hex, codeOnly),
);

/**
 * Calls with malformed messages, unknown paths or special metadata, which the server handles before it calls a method.
 */
export const BAD_MESSAGE_CALLS: readonly BadCall[] = [
  ...malformedRanges,
  rawCall("/etcdserverpb.KV/Put", "0a05ff", codeOnly),
  rawCall("/etcdserverpb.KV/Put", "18ffffffffffffffffff7f", codeOnly),
  // A transaction whose nested operation is truncated.
  rawCall("/etcdserverpb.KV/Txn", "12020a05", codeOnly),
  rawCall("/etcdserverpb.Lease/LeaseGrant", "08", codeOnly),
  rawCall("/etcdserverpb.Lease/LeaseKeepAlive", "08", codeOnly),
  rawCall("/etcdserverpb.Watch/Watch", "0a", codeOnly),
  rawCall("/etcdserverpb.Cluster/MemberAdd", "0a05ff", codeOnly),
  rawCall("/etcdserverpb.Maintenance/Alarm", "08", codeOnly),
  rawCall("/etcdserverpb.Auth/Authenticate", "0a05ff", codeOnly),
  rawCall("/v3lockpb.Lock/Lock", "0a05ff", codeOnly),
  rawCall("/v3electionpb.Election/Campaign", "0a05ff", codeOnly),
  // Known fields with the wrong wire type, and unknown fields. wire-types.test.ts tests wrong wire types for every
  // field.
  rawCall("/etcdserverpb.KV/Range", "0801", codeOnly),
  rawCall("/etcdserverpb.KV/Range", "1a0161", codeOnly),
  rawCall("/etcdserverpb.KV/Range", "f80701"),
  rawCall("/etcdserverpb.KV/Range", "0a016100", codeOnly),
  rawCall("/etcdserverpb.KV/Range", ""),
  // A string that is not valid UTF-8 is not tested: etcd creates a user with that name, while Kvorum cannot decode it.
  rawCall("/etcdserverpb.KV/Nope", ""),
  rawCall("/etcdserverpb.Nope/Range", ""),
  rawCall("/Range", ""),
  rawCall("/", ""),
  rawCall("/etcdserverpb.KV/Range/", ""),
  rawCall("/etcdserverpb.KV/range", ""),
  rawCall("/etcdserverpb.KV/Range", "", { metadata: { "client-api-version": "3.6" } }),
  rawCall("/etcdserverpb.KV/Range", "", { metadata: { hasleader: "true" } }),
  rawCall("/etcdserverpb.KV/Range", "", { metadata: { token: "no token" } }),
];
