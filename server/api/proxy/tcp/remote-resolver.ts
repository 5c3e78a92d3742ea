import { lookup } from "node:dns/promises";
import { messageOf } from "../../../lib/base/message-of.ts";
import type { Clock, Timer } from "../../../lib/ports/clock.ts";
import type { Logger } from "../../../lib/ports/logger.ts";
import { pause } from "../../../lib/ports/pause.ts";
import type { Remote } from "./remote-picker.ts";

/** The time between two lookups of a name. */
export const RESOLVE_EVERY_MS = 5000;
/** How long a new list waits for its names. A slow name joins later, and does not hold up the others. */
export const LOOKUP_WAIT_MS = 1000;

/** The dependencies of a resolver. */
export interface RemoteResolverOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  /** Receives one remote for each address of each name. */
  readonly onChange: (resolved: readonly Remote[]) => void;
  /** Checks whether a resolved remote accepts connections. */
  readonly isServing: (remote: Remote) => boolean;
  readonly lookUp?: (host: string) => Promise<readonly { readonly address: string }[]>;
}

interface Name {
  addresses: readonly string[];
  isResolving: boolean;
  /** The last result that was logged. */
  outcome: string;
}

/**
 * Keeps the addresses of the remotes' names up to date. Probes and clients dial those addresses, so they reach the same
 * machine, and do not wait for a name server that may have died with a member.
 */
export class RemoteResolver {
  readonly #options: RemoteResolverOptions;
  readonly #timer: Timer;
  #remotes: readonly Remote[] = [];
  #names = new Map<string, Name>();

  constructor(options: RemoteResolverOptions) {
    this.#options = options;
    this.#timer = options.clock.every(RESOLVE_EVERY_MS, () => void this.#resolveAll());
  }

  /** Replaces the remotes, and resolves once their names have been looked up, or after `LOOKUP_WAIT_MS`. */
  async replace(remotes: readonly Remote[]): Promise<void> {
    this.#remotes = remotes;
    const nameOf = (host: string): Name =>
      this.#names.get(host) ?? { addresses: [], isResolving: false, outcome: host };
    this.#names = new Map(remotes.map(({ host }) => [host, nameOf(host)]));
    await Promise.race([this.#resolveAll(), pause(this.#options.clock, LOOKUP_WAIT_MS)]);
    this.#publish();
  }

  close(): void {
    this.#timer.cancel();
  }

  async #resolveAll(): Promise<void> {
    const idle = [...this.#names].filter(([, { isResolving }]) => !isResolving);
    await Promise.all(idle.map(([host, name]) => this.#resolve(host, name)));
  }

  async #resolve(host: string, name: Name): Promise<void> {
    const { logger, lookUp = (each) => lookup(each, { all: true }) } = this.#options;
    let problem: string | undefined;
    name.isResolving = true;
    try {
      name.addresses = (await lookUp(host)).map(({ address }) => address).toSorted();
    } catch (error) {
      problem = messageOf(error);
      // The address of a deleted pod may go to another one. But glibc also reports a missing name if only some queries for
      // its search domains time out, so an address stays while it serves.
      if ((error as NodeJS.ErrnoException).code === "ENOTFOUND")
        name.addresses = name.addresses.filter((address) => this.#isServing(host, address));
    }
    name.isResolving = false;
    const outcome = problem ?? name.addresses.join();
    if (outcome !== name.outcome) {
      if (problem === undefined) logger.info("resolved endpoint host", { host, addresses: name.addresses });
      else logger.warn("failed to resolve endpoint host", { host, error: problem });
    }
    name.outcome = outcome;
    this.#publish();
  }

  #isServing(host: string, address: string): boolean {
    return this.#remotes.some(
      (remote) => remote.host === host && this.#options.isServing({ ...remote, host: address }),
    );
  }

  #publish(): void {
    const resolved = this.#remotes.flatMap((remote) =>
      (this.#names.get(remote.host)?.addresses ?? []).map((host) => ({ ...remote, host })),
    );
    this.#options.onChange(resolved);
  }
}
