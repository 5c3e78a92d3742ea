import { DomainError, type Fault } from "../../lib/base/domain-error.ts";

/**
 * The error messages in responses on the peer port. They are etcd's, because members recognize errors by their text.
 */
export const PEER_FAULT_MESSAGES = {
  "lease-not-found": "lease not found",
  "not-primary-lessor": "not a primary lessor",
  "timeout-wait-applied": "waiting for node to catch up its applied index has timed out",
  "member-not-found": "membership: ID not found",
  "member-not-learner": "membership: can only promote a learner member",
  "learner-not-ready": "etcdserver: can only promote a learner member which is in sync with leader",
  timeout: "etcdserver: request timed out",
  compacted: "mvcc: required revision has been compacted",
  "future-revision": "mvcc: required revision is a future revision",
  "cluster-id-mismatch": "cluster ID mismatch",
} as const satisfies Partial<Record<Fault, string>>;

/** Returns the message for a fault in `PEER_FAULT_MESSAGES`, or the fault's name if it is not listed there. */
export function peerFaultMessage({ fault }: DomainError): string {
  return (PEER_FAULT_MESSAGES as Partial<Record<Fault, string>>)[fault] ?? fault;
}

/** Returns the first of the faults whose message appears in a response body. */
export function findFault(
  body: string,
  faults: readonly (keyof typeof PEER_FAULT_MESSAGES)[],
): DomainError | undefined {
  const fault = faults.find((candidate) => body.includes(PEER_FAULT_MESSAGES[candidate]));
  return fault && new DomainError(fault);
}
