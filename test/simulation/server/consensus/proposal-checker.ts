import { assert } from "#/server/lib/base/assert.ts";
import type { NodeId, Term } from "#/server/lib/base/ids.ts";
import { EntryType, MessageType } from "#/server/lib/proto/raft-message.ts";
import type { Entry, Message } from "#/server/lib/proto/raft-message.ts";

/** Checks the proposals that are bound to a term. A member may repeat a lost proposal only because these rules hold. */
export class ProposalChecker {
  /** The term of each bound proposal, keyed by its data. */
  readonly #terms = new Map<string, Term>();
  #appended = 0;

  /** How often a bound proposal entered a log. */
  get appended(): number {
    return this.#appended;
  }

  bind(data: Uint8Array, term: Term): void {
    this.#terms.set(data.join(), term);
  }

  /** Checks that a bound proposal enters a log only with its own term. */
  checkEntry({ type, term, data }: Entry): void {
    const boundTerm = type === EntryType.Normal && data !== undefined ? this.#terms.get(data.join()) : undefined;
    if (boundTerm === undefined) return;
    this.#appended++;
    assert(term === boundTerm, `bound proposals: a proposal of term ${boundTerm} is appended in term ${term}`);
  }

  /** Checks that no member passes on another member's bound proposal. An etcd in its place would panic. */
  checkMessage(sender: NodeId, { type, term, from }: Message): void {
    const isPassedOn = type === MessageType.Prop && term !== 0 && from !== sender;
    assert(!isPassedOn, `bound proposals: ${sender} forwards a proposal of ${from}`);
  }
}
