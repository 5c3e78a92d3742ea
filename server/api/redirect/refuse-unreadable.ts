import { DomainError } from "../../base/domain-error.ts";
import type { Node } from "../../node/node.ts";
import { isUnreadable } from "../../ports/damage-error.ts";
import type { CallContext } from "../../rpc/service.ts";
import { followsRedirects, isFromGoClient } from "./follows-redirects.ts";

/**
 * How a call that needs an unreadable record can be repeated on another member. etcd's Go client repeats a "read" after
 * any Unavailable, but a "write", which includes every txn, only after one message. A call that is about this member, or
 * that has had an effect, can be repeated "never".
 */
export type Repetition = "read" | "write" | "never";

/** Returns a handler of rejections that turns a failed read of a record into the client's error. */
export function refuseUnreadable(node: Node, call: CallContext, repetition: Repetition): (error: unknown) => never {
  return (error) => {
    throw isUnreadable(error) ? unreadableError(node, call, repetition) : error;
  };
}

/** Returns the error for a call that needs an unreadable record. If it can, it sends the client to the other members. */
export function unreadableError(node: Node, call: CallContext, repetition: Repetition): DomainError {
  if (repetition === "never" || !hasOtherVoter(node)) return new DomainError("damaged");
  // A client behind a load balancer reaches another member only on a new connection.
  if (canSendAway(node, call)) call.origin?.drain?.();
  if (repetition === "write" && isFromGoClient(call)) return new DomainError("not-submitted");
  return new DomainError("impaired", { detail: "its copy of a record that the request needs is damaged" });
}

/** Checks whether another voter exists, and whether the call's client would try it. */
export function canSendAway(node: Node, call: CallContext): boolean {
  return node.config.redirectsClients && hasOtherVoter(node) && followsRedirects(call);
}

function hasOtherVoter({ machine, selfId }: Node): boolean {
  return machine.membership.members.some(({ id, isLearner }) => id !== selfId && !isLearner);
}
