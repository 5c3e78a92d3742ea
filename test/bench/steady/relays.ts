import { freePorts } from "#/test/support/network/free-ports.ts";
import { driverFor } from "../shared/driver.ts";

/** TCP relays that delay the traffic between members. Each is a process of the Go driver in front of one peer port. */
export class Relays implements AsyncDisposable {
  readonly #driverProgram: string;
  readonly #roundTripMs: number;
  readonly #abortController = new AbortController();
  readonly #exits: Promise<unknown>[] = [];
  readonly #failures: unknown[] = [];
  #echoAddress = "";

  constructor(driverProgram: string, roundTripMs: number) {
    this.#driverProgram = driverProgram;
    this.#roundTripMs = roundTripMs;
  }

  /** The address at which one of the relays returns what it receives, with the delay that the members have. */
  get echoAddress(): string {
    return this.#echoAddress;
  }

  /** Starts a relay to a peer port, and returns the relay's port. */
  async start(peerPort: number): Promise<number> {
    const [port = 0, echoPort = 0] = await freePorts(2);
    this.#echoAddress = loopback(echoPort);
    const flags = {
      listen: loopback(port),
      target: loopback(peerPort),
      echo: this.#echoAddress,
      "round-trip": `${String(this.#roundTripMs)}ms`,
    };
    const { signal } = this.#abortController;
    const listening = Promise.withResolvers<unknown>();
    const workload = { keys: 0, valueBytes: 0, seconds: 0 };
    const driver = driverFor(this.#driverProgram, workload, { flags, signal, onPhase: listening.resolve });
    this.#exits.push(
      driver("", "relay", 0).catch((error: unknown) => {
        if (!signal.aborted) this.#failures.push(error);
        listening.reject(error);
      }),
    );
    await listening.promise;
    return port;
  }

  /** Stops the relays. Rejects if one of them has exited early, because the figures are then wrong. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.#abortController.abort();
    await Promise.all(this.#exits);
    if (this.#failures.length > 0) throw new Error("a relay exited", { cause: this.#failures[0] });
  }
}

function loopback(port: number): string {
  return `127.0.0.1:${String(port)}`;
}
