import { byteString } from "../../../lib/base/byte-string.ts";
import type { Node } from "../../../member/assembly/node.ts";
import type { Admission } from "../../../state/policy/rates/admission.ts";
import type { CountedWatch } from "../../../state/policy/rates/counted-watch.ts";
import type { Demand } from "../../../state/policy/rates/demand.ts";
import type { RangeRequest, TxnRequest } from "../../../lib/proto/gen/rpc_pb.js";
import type { BoundMethod, CallContext, StreamCall, StreamHandler, UnaryHandler } from "../../../lib/rpc/service.ts";
import { checkTxnShape } from "../kv/kv-checks.ts";
import { observeOutcome } from "../observe-outcome.ts";
import { WrappedStream } from "../wrapped-stream.ts";
import { limitLeases } from "./limit-leases.ts";
import { LIMITED_OPERATIONS } from "./limited-operations.ts";
import { DEMAND_BYTES, type LimitedOperation, type RequestLimiter } from "./request-limiter.ts";
import { responseBytes, type KeysResponse } from "./response-bytes.ts";

/** The key that `etcdctl endpoint health` reads. kube-apiserver's probes read it under their prefix. */
const HEALTH_KEY = "health";
const LAST_HEALTH_BYTE = HEALTH_KEY.charCodeAt(HEALTH_KEY.length - 1);

type Handle = UnaryHandler<unknown, unknown>;
type OperationOf = (request: unknown) => LimitedOperation;

/** Makes the methods of `LIMITED_OPERATIONS` wait for the policy's rate limits, and counts their traffic. */
export function limitRates(
  node: Node,
  limiter: RequestLimiter | undefined,
  methods: readonly BoundMethod[],
  maxTxnOps: number,
): readonly BoundMethod[] {
  if (!limiter) return methods;
  return methods.map((method): BoundMethod => {
    const operationOf = LIMITED_OPERATIONS[method.path] as OperationOf | undefined;
    if (!operationOf) return method;
    if (method.kind !== "unary")
      return { ...method, handle: limitStream(limiter, operationOf, method.handle, method.name === "Observe") };
    const handle = method.name === "LeaseGrant" ? limitLeases(node, limiter, method.handle) : method.handle;
    const limited = limitUnary(limiter, operationOf, handle);
    if (method.name === "Txn") {
      const checked: Handle = (request, call) => {
        // The member must not look up the accounts of every operation in a transaction that has too many.
        checkTxnShape(request as TxnRequest, maxTxnOps);
        return limited(request, call);
      };
      return { ...method, handle: checked };
    }
    if (method.name !== "Range") return { ...method, handle: limited };
    return {
      ...method,
      handle: (request, call) => (isHealthCheck(node, request as RangeRequest) ? handle : limited)(request, call),
    };
  });
}

/** The returned handler adds no promise to a put that does not have to wait. */
function limitUnary(limiter: RequestLimiter, operationOf: OperationOf, handle: Handle): Handle {
  const admit = (demands: readonly Demand[], request: unknown, call: CallContext): unknown => {
    if (demands.length === 0) return handle(request, call);
    const admission = limiter.admission(demands);
    return admission.mustWait
      ? waitForAdmission(admission, demands, call).then(() => runAdmitted(admission, handle, request, call))
      : runAdmitted(admission, handle, request, call);
  };
  return (request, context) => {
    const call = limiter.shareChecks(context);
    const demands = limiter.demands(call, operationOf(request));
    return demands instanceof Promise
      ? demands.then((known) => admit(known, request, call))
      : admit(demands, request, call);
  };
}

function runAdmitted(admission: Admission, handle: Handle, request: unknown, call: CallContext): unknown {
  if (!admission.returnsKeys) return handle(request, call);
  return observeOutcome(
    () => handle(request, call),
    (isSuccess, response) => {
      if (isSuccess) admission.countResponse(responseBytes(response as KeysResponse));
      admission.finish(!isSuccess && call.isCancelled);
    },
  );
}

/**
 * Limits a method with one request and a stream of responses. The responses are charged as they are sent, but never
 * delayed, because a stream holds memory and blocks compactions.
 */
function limitStream(
  limiter: RequestLimiter,
  operationOf: OperationOf,
  handle: StreamHandler<unknown, unknown>,
  isWatch: boolean,
): StreamHandler<unknown, unknown> {
  return async (call) => {
    for await (const request of call.requests) {
      const demands = await limiter.demands(call, operationOf(request));
      const admission = limiter.admission(demands);
      if (admission.mustWait) await waitForAdmission(admission, demands, call);
      // A watch may wait indefinitely for its first response, so it returns its advance at once.
      if (admission.returnsKeys && isWatch) admission.finish(false);
      const watch = isWatch ? limiter.countWatch(demands) : undefined;
      try {
        return await handle(new AdmittedStream(call, request, admission, watch));
      } finally {
        watch?.release();
        if (admission.returnsKeys && !isWatch) admission.finish(call.isCancelled);
      }
    }
  };
}

/**
 * Waits until a call may run. The transport has reserved memory for a large request. The call returns it while it waits,
 * because one tenant's queue would otherwise fill the share for all.
 */
async function waitForAdmission(admission: Admission, demands: readonly Demand[], call: CallContext): Promise<void> {
  const memory = call.consumer?.memory;
  const demandBytes = demands.length * DEMAND_BYTES;
  memory?.releaseShares();
  memory?.charge(demandBytes);
  const admitted = admission.wait(memory?.chargedBytes ?? demandBytes);
  call.onCancelled(() => admission.abort("canceled"));
  memory?.usage?.waitFor("rateLimit");
  await admitted;
  memory?.usage?.waitFor(undefined);
}

/** Checks for a read of a health key that does not exist. A delayed probe would make Kubernetes restart its API server. */
function isHealthCheck(node: Node, { key, rangeEnd, revision }: RangeRequest): boolean {
  if (key.at(-1) !== LAST_HEALTH_BYTE || rangeEnd.length > 0 || revision > 0n) return false;
  const name = byteString(key);
  return (name === HEALTH_KEY || name.endsWith(`/${HEALTH_KEY}`)) && !node.machine.mvcc.index.get(name)?.isAlive;
}

/**
 * Hands an admitted request to its handler, and counts the responses. The first response of a watch is a read, and its
 * later ones are live events.
 */
class AdmittedStream extends WrappedStream {
  readonly requests: AsyncIterable<unknown>;
  readonly #admission: Admission;
  readonly #watch: CountedWatch | undefined;
  #hasResponded = false;

  constructor(call: StreamCall<unknown, unknown>, request: unknown, admission: Admission, watch?: CountedWatch) {
    super(call);
    this.#watch = watch;
    this.#admission = admission;
    this.requests = onlyRequest(request);
  }

  override send(message: unknown): boolean {
    if (this.#watch && this.#hasResponded) this.#watch.countEvents(responseBytes(message as KeysResponse), "live");
    else if (this.#admission.returnsKeys) this.#admission.countResponse(responseBytes(message as KeysResponse));
    this.#hasResponded = true;
    return super.send(message);
  }
}

async function* onlyRequest(request: unknown): AsyncGenerator<unknown> {
  yield request;
}
