import type { Random } from "../../base/prng.ts";

/**
 * A destination for connections, with the priority and weight from its DNS SRV record. Both are 0 if it has no record.
 */
export interface Remote {
  readonly host: string;
  readonly port: number;
  /** Only the active remotes with the lowest priority value are used. */
  readonly priority: number;
  /**
   * The remote's share of the connections among the remotes of the same priority. A remote with weight 0 is rarely
   * picked if others have a positive weight.
   */
  readonly weight: number;
}

/**
 * If some remotes have a positive weight, a remote with weight 0 is picked with a probability of 1 in this number (RFC
 * 2782: "a very small chance").
 */
const UNWEIGHTED_ONE_IN = 100;

/** Chooses the remote for the next connection by priority and weight, or round-robin if there are no weights. */
export class RemotePicker<R extends Remote> {
  readonly #remotes: readonly R[];
  readonly #random: Random;
  readonly #inactive = new Set<R>();
  #nextIndex = 0;

  constructor(remotes: readonly R[], random: Random) {
    this.#remotes = remotes;
    this.#random = random;
  }

  /** The deactivated remotes, which are never picked. */
  get inactive(): readonly R[] {
    return [...this.#inactive];
  }

  deactivate(remote: R): void {
    this.#inactive.add(remote);
  }

  activate(remote: R): void {
    this.#inactive.delete(remote);
  }

  /** Returns the next remote, or undefined if none is active. */
  pick(): R | undefined {
    const active = this.#remotes.filter((remote) => !this.#inactive.has(remote));
    const lowestPriority = Math.min(...active.map(({ priority }) => priority));
    const candidates = active.filter(({ priority }) => priority === lowestPriority);
    const weighted = candidates.filter(({ weight }) => weight > 0);
    const unweighted = candidates.filter(({ weight }) => weight === 0);
    if (weighted.length === 0) return this.#pickRoundRobin(unweighted);
    if (unweighted.length > 0 && this.#random.below(UNWEIGHTED_ONE_IN) === 0) return this.#pickRoundRobin(unweighted);
    return this.#pickByWeight(weighted);
  }

  #pickRoundRobin(remotes: readonly R[]): R | undefined {
    return remotes[this.#nextIndex++ % remotes.length];
  }

  #pickByWeight(remotes: readonly R[]): R | undefined {
    let remainingWeight = this.#random.below(remotes.reduce((sum, { weight }) => sum + weight, 0));
    return remotes.find(({ weight }) => (remainingWeight -= weight) < 0);
  }
}
