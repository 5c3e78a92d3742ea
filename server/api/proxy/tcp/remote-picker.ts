import type { Random } from "../../../lib/base/prng.ts";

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

/** Formats a remote as `host:port`, which identifies it. */
export function addressOf({ host, port }: Remote): string {
  return `${host.includes(":") ? `[${host}]` : host}:${String(port)}`;
}

/**
 * If some remotes have a positive weight, a remote with weight 0 is picked with a probability of 1 in this number (RFC
 * 2782: "a very small chance").
 */
const UNWEIGHTED_ONE_IN = 100;

/** Chooses the remote for the next connection by priority and weight, or round-robin if there are no weights. */
export class RemotePicker {
  readonly #random: Random;
  #remotes: readonly Remote[];
  #inactiveAddresses = new Set<string>();
  #nextIndex = 0;

  constructor(remotes: readonly Remote[], random: Random) {
    this.#remotes = remotes;
    this.#random = random;
  }

  get remotes(): readonly Remote[] {
    return this.#remotes;
  }

  /** The deactivated remotes, which are never picked. */
  get inactive(): readonly Remote[] {
    return this.#remotes.filter((remote) => !this.isActive(remote));
  }

  /** Replaces the remotes. An inactive one that remains stays inactive, and a new one is active. */
  replace(remotes: readonly Remote[]): void {
    this.#remotes = remotes;
    this.#inactiveAddresses = new Set(this.inactive.map(addressOf));
  }

  /** Returns whether the remote could be picked until now. */
  deactivate(remote: Remote): boolean {
    const address = addressOf(remote);
    const wasActive = this.isActive(remote) && this.#remotes.some((each) => addressOf(each) === address);
    if (wasActive) this.#inactiveAddresses.add(address);
    return wasActive;
  }

  /** Returns whether the remote was inactive until now. */
  activate(remote: Remote): boolean {
    return this.#inactiveAddresses.delete(addressOf(remote));
  }

  /** Returns the next remote, or undefined if none is active. */
  pick(): Remote | undefined {
    const active = this.#remotes.filter((remote) => this.isActive(remote));
    const lowestPriority = Math.min(...active.map(({ priority }) => priority));
    const candidates = active.filter(({ priority }) => priority === lowestPriority);
    const weighted = candidates.filter(({ weight }) => weight > 0);
    const unweighted = candidates.filter(({ weight }) => weight === 0);
    if (weighted.length === 0) return this.#pickRoundRobin(unweighted);
    if (unweighted.length > 0 && this.#random.below(UNWEIGHTED_ONE_IN) === 0) return this.#pickRoundRobin(unweighted);
    return this.#pickByWeight(weighted);
  }

  /** Checks that the remote has not been deactivated. */
  isActive(remote: Remote): boolean {
    return !this.#inactiveAddresses.has(addressOf(remote));
  }

  #pickRoundRobin(remotes: readonly Remote[]): Remote | undefined {
    return remotes[this.#nextIndex++ % remotes.length];
  }

  #pickByWeight(remotes: readonly Remote[]): Remote | undefined {
    let remainingWeight = this.#random.below(remotes.reduce((sum, { weight }) => sum + weight, 0));
    return remotes.find(({ weight }) => (remainingWeight -= weight) < 0);
  }
}
