import { InvariantViolation } from "../simulated-raft.ts";

/** How many rounds the operator gets to notice a change, and to issue the certificate with which it sees the partner. */
export const GRACE_ROUNDS = 12;

/** A rule of the disasters' exploration that an operator has broken. */
export class BrokenRule extends InvariantViolation {
  constructor(rule, message) {
    super(`${rule}: ${message}`);
    this.rule = rule;
  }
}
