import { concatBytes } from "../../../lib/base/bytes.ts";
import { DomainError } from "../../../lib/base/domain-error.ts";
import { prefixEnd } from "../../../client/prefix-end.ts";
import type { Event, KeyValue } from "../../../lib/proto/gen/kv_pb.js";
import type {
  Compare,
  DeleteRangeRequest,
  DeleteRangeResponse,
  PutRequest,
  PutResponse,
  RangeRequest,
  RangeResponse,
  RequestOp,
  ResponseOp,
  TxnRequest,
  TxnResponse,
} from "../../../lib/proto/gen/rpc_pb.js";

/** A single key, or the keys in [key, rangeEnd). A `rangeEnd` of one zero byte means that there is no upper bound. */
export interface KeyInterval {
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
}

/** The `rangeEnd` of an interval that holds a single key. */
export const NO_END: Uint8Array = new Uint8Array();

/**
 * A key prefix that is hidden from clients. It is added to every key in a request and removed from every key in a
 * response. An open-ended range stops at the end of the prefix. Requests are copied, but responses are modified in
 * place, because the proxy owns them.
 */
export class KeyNamespace {
  readonly #prefix: Uint8Array;

  constructor(prefix: Uint8Array) {
    this.#prefix = prefix;
  }

  /** Maps a client's interval to the prefixed interval in the cluster. */
  interval({ key, rangeEnd }: KeyInterval): KeyInterval {
    return { key: concatBytes([this.#prefix, key]), rangeEnd: this.#prefixRangeEnd(rangeEnd) };
  }

  /** Returns the key without the prefix, or undefined if the key is outside the namespace. */
  stripPrefix(key: Uint8Array): Uint8Array | undefined {
    const prefix = this.#prefix;
    if (key.length < prefix.length || prefix.some((byte, index) => key[index] !== byte)) return undefined;
    return key.subarray(prefix.length);
  }

  range(request: RangeRequest): RangeRequest {
    return { ...request, ...this.#prefixNonEmpty(request) };
  }

  put(request: PutRequest): PutRequest {
    return { ...request, key: this.#prefixNonEmpty({ key: request.key, rangeEnd: NO_END }).key };
  }

  deleteRange(request: DeleteRangeRequest): DeleteRangeRequest {
    return { ...request, ...this.#prefixNonEmpty(request) };
  }

  txn(request: TxnRequest): TxnRequest {
    return {
      ...request,
      compare: request.compare.map((compare) => this.#prefixCompare(compare)),
      success: request.success.map((operation) => this.#prefixOperation(operation)),
      failure: request.failure.map((operation) => this.#prefixOperation(operation)),
    };
  }

  stripRange(response: RangeResponse): RangeResponse {
    for (const kv of response.kvs) this.#strip(kv);
    return response;
  }

  stripPut(response: PutResponse): PutResponse {
    if (response.prevKv) this.#strip(response.prevKv);
    return response;
  }

  stripDeleteRange(response: DeleteRangeResponse): DeleteRangeResponse {
    for (const kv of response.prevKvs) this.#strip(kv);
    return response;
  }

  stripTxn(response: TxnResponse): TxnResponse {
    for (const operation of response.responses) this.#stripOperation(operation);
    return response;
  }

  stripEvents(events: readonly Event[]): void {
    for (const { kv, prevKv } of events) {
      if (kv) this.#strip(kv);
      if (prevKv) this.#strip(prevKv);
    }
  }

  /**
   * Adds the prefix, and rejects an empty key. The proxy must make this check itself, because the cluster sees only the
   * prefixed key, which is never empty.
   */
  #prefixNonEmpty(interval: KeyInterval): KeyInterval {
    if (interval.key.length === 0) throw new DomainError("empty-key");
    return this.interval(interval);
  }

  #prefixRangeEnd(rangeEnd: Uint8Array): Uint8Array {
    if (rangeEnd.length === 0) return rangeEnd;
    return isOpenEnded(rangeEnd) ? prefixEnd(this.#prefix) : concatBytes([this.#prefix, rangeEnd]);
  }

  #prefixCompare(compare: Compare): Compare {
    return { ...compare, ...this.#prefixNonEmpty(compare) };
  }

  #prefixOperation(operation: RequestOp): RequestOp {
    const { request } = operation;
    switch (request.case) {
      case "requestRange":
        return { ...operation, request: { case: request.case, value: this.range(request.value) } };
      case "requestPut":
        return { ...operation, request: { case: request.case, value: this.put(request.value) } };
      case "requestDeleteRange":
        return { ...operation, request: { case: request.case, value: this.deleteRange(request.value) } };
      case "requestTxn":
        return { ...operation, request: { case: request.case, value: this.txn(request.value) } };
      case undefined:
        return operation;
    }
  }

  #stripOperation({ response }: ResponseOp): void {
    switch (response.case) {
      case "responseRange":
        this.stripRange(response.value);
        return;
      case "responsePut":
        this.stripPut(response.value);
        return;
      case "responseDeleteRange":
        this.stripDeleteRange(response.value);
        return;
      case "responseTxn":
        this.stripTxn(response.value);
        return;
      case undefined:
        return;
    }
  }

  #strip(kv: KeyValue): void {
    kv.key = this.stripPrefix(kv.key) ?? kv.key;
  }
}

/** Checks whether a range end means that there is no upper bound. */
export function isOpenEnded(rangeEnd: Uint8Array): boolean {
  return rangeEnd.length === 1 && rangeEnd[0] === 0;
}
